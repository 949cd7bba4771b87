// The view of peers: their Raft role, lag and disk. Peers are not objects; they come from the cluster status.

import type { PeerView, ClusterView } from '../../protocol/api/api.ts';
import { alertNameOf } from '../explain/alert-text.ts';
import { span, type Span } from '../model/cells.ts';
import { duration, grouped } from '../model/wording.ts';
import { formatBytes } from '../text.ts';
import { field, heading } from './facts.ts';
import type { KindView, Fact, KindContext } from './kind-view.ts';

export const peerView: KindView<PeerView> = {
  page: {
    id: 'raft',
    title: 'Raft',
    digit: '4',
    aliases: ['peers', 'peer', 'cluster'],
    description: 'peers: role, match, lag, last contact, fsync, log; T transfers leadership',
  },
  area: 'Machines',
  empty: 'waiting for the cluster status',
  columns: [
    { title: 'PEER', cell: (peer) => peer.id, ui: { max: 24 } },
    { title: 'ROLE', cell: (peer) => peer.role, tone: (peer) => roleSpan(peer).tone },
    { title: 'VOTER', cell: (peer) => voteText(peer) },
    { title: 'API', cell: (peer) => peer.api, leaves: 1, ui: { from: 120 } },
    { title: 'RAFT', cell: (peer) => peer.raft, leaves: 6, ui: { from: 150 } },
    {
      title: 'MATCH',
      cell: (peer) => String(peer.match ?? ''),
      leaves: 2,
      ui: { cell: (peer) => statText(peer.match), sort: (peer) => peer.match ?? -1, align: 'right' },
    },
    {
      title: 'LAG',
      ui: {
        cell: (peer, { world }) => [lagSpan(lagOf(peer, world.cluster))],
        sort: (peer, { world }) => lagOf(peer, world.cluster) ?? -1,
        align: 'right',
      },
    },
    { title: 'REPLICATION', cell: (peer) => peer.replication ?? '', leaves: 4, ui: { from: 100 } },
    {
      title: 'CONTACT',
      cell: (peer) => (peer.lastContactMs === null ? '' : `${Math.round(peer.lastContactMs)}ms`),
      leaves: 3,
      ui: {
        cell: (peer, { world }) => [contactSpan(peer, world.cluster)],
        sort: (peer) => peer.lastContactMs ?? -1,
        align: 'right',
      },
    },
    {
      title: 'FSYNC P99',
      ui: {
        cell: ({ id }, { world }) => duration(world.stats?.peers[id]?.fsyncP99Ms),
        sort: ({ id }, { world }) => world.stats?.peers[id]?.fsyncP99Ms ?? -1,
        align: 'right',
      },
    },
    {
      title: 'LOG',
      ui: {
        cell: ({ id }, { world }) => sizeText(world.stats?.peers[id]?.logBytes),
        sort: ({ id }, { world }) => world.stats?.peers[id]?.logBytes ?? -1,
        align: 'right',
      },
    },
    {
      title: 'APPLIED',
      ui: {
        cell: ({ id }, { world }) => statText(world.stats?.peers[id]?.appliedIndex ?? null),
        align: 'right',
        from: 90,
      },
    },
    { title: 'VERSION', cell: (peer) => peer.version ?? '', leaves: 5, ui: { from: 110 } },
    { title: 'STORE', cell: (peer) => peer.storeId ?? '', isWide: true, ui: false },
  ],
  items: ({ world }) => world.cluster?.peers ?? [],
  facts: peerFacts,
  liveFacts: (peer, { world: { cluster, stats } }) => [
    field('Lag', lagSpan(lagOf(peer, cluster))),
    field('Fsync p99', duration(stats?.peers[peer.id]?.fsyncP99Ms)),
    field('Log', sizeText(stats?.peers[peer.id]?.logBytes)),
  ],
  sections: ({ id }, { world }) => {
    const alarms = world.cluster?.alarms.filter(({ peer }) => peer === id) ?? [];
    return alarms.length === 0
      ? []
      : [
          ...heading('Alerts'),
          ...alarms.map((one) => [span(`  ${alertNameOf(one)}: `, 'bad'), span(one.message)]),
        ];
  },
  problem: (peer) => {
    const absence = peer.voter ? absenceOf(peer) : undefined;
    return absence === undefined ? undefined : { tone: 'bad', state: [span(absence)], why: '' };
  },
};

/** Why the peer seems to be down, if it does. It has no last contact if it failed before the observer started. */
export function absenceOf({ role, voter, lastContactMs }: PeerView): string | undefined {
  if (lastContactMs !== null && lastContactMs >= 2_000) return `last contact ${duration(lastContactMs)} ago`;
  return voter && role === 'unknown' ? 'not connected' : undefined;
}

const voteText = ({ voter, witness }: PeerView): string =>
  `${voter ? 'yes' : 'no'}${witness ? ' (witness)' : ''}`;

const statText = (value: number | null): string => (value === null ? '-' : grouped(value));

const sizeText = (bytes: number | null | undefined): string =>
  bytes === null || bytes === undefined ? '-' : formatBytes(bytes);

function roleSpan({ role, voter }: PeerView): Span {
  if (role === 'leader') return span(role, 'good');
  if (role === 'candidate' || (role === 'unknown' && voter)) return span(role, 'bad');
  return span(role, role === 'follower' ? 'plain' : 'dim');
}

/** Entries that the leader holds and `peer` does not; null if unknown. */
function lagOf(peer: PeerView, cluster: ClusterView | undefined): number | null {
  if (cluster === undefined || peer.match === null) return null;
  return Math.max(0, cluster.log.lastIndex - peer.match);
}

function lagSpan(lag: number | null): Span {
  if (lag === null) return span('-', 'dim');
  return span(grouped(lag), lag > 1_000 ? 'bad' : lag > 100 ? 'warn' : 'good');
}

function contactSpan(peer: PeerView, cluster: ClusterView | undefined): Span {
  if (peer.id === cluster?.self) return span('self', 'dim');
  const ms = peer.lastContactMs;
  if (ms === null) return span('never', 'dim');
  return span(duration(ms), ms > 2_000 ? 'bad' : ms > 500 ? 'warn' : 'plain');
}

function peerFacts(peer: PeerView, { cluster }: KindContext): readonly Fact[] {
  const total = cluster === undefined ? '' : ` of ${cluster.log.lastIndex}`;
  const observer = cluster === undefined ? '' : `, heard by ${cluster.self}`;
  const contact = peer.lastContactMs === null ? '' : `${Math.round(peer.lastContactMs)} ms ago${observer}`;
  return [
    { title: 'Role', value: peer.role, tone: roleSpan(peer).tone },
    { title: 'Votes', value: voteText(peer) },
    { title: 'API', value: peer.api },
    { title: 'Raft', value: peer.raft },
    { title: 'Version', value: peer.version ?? 'unknown' },
    { title: 'Store', value: peer.storeId ?? 'unknown' },
    { title: 'Match', value: peer.match === null ? '' : `entries up to ${peer.match}${total}` },
    { title: 'Replication', value: peer.replication ?? '' },
    { title: 'Last contact', value: peer.id === cluster?.self ? 'self' : contact },
  ];
}
