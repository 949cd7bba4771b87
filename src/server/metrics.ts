// The metrics of a peer for `GET /metrics`: one table that maps metric names to values of its parts.

import type { Peer } from './peer/peer.ts';
import type { LogStore } from './peer/ports.ts';
import type { Metric, Reading } from './telemetry/registry.ts';
import type { TcpTransport } from './transport/tcp-transport.ts';

export interface MetricSources {
  readonly peer: Peer;
  readonly log: LogStore;
  readonly transport: TcpTransport;
  readonly dispatcher: { readonly sessions: number };
}

export function metricsOf(sources: MetricSources): readonly Metric[] {
  return [...raftMetrics(sources), ...diskMetrics(sources), ...otherMetrics(sources)];
}

const seconds = (ms: number | null | undefined): number | undefined =>
  ms === undefined || ms === null ? undefined : ms / 1_000;

const gauge = (name: string, help: string, read: () => Reading): Metric => ({
  name,
  help,
  kind: 'gauge',
  read,
});

function raftMetrics({ peer }: MetricSources): readonly Metric[] {
  const members = (value: (member: ReturnType<Peer['cluster']>['peers'][number]) => number | null): Reading =>
    peer.cluster().peers.flatMap((member) => {
      const figure = value(member);
      return figure === null ? [] : [{ labels: { peer: member.id }, value: figure }];
    });
  return [
    gauge('raft_term', 'Term of this peer.', () => peer.measures().status?.term),
    gauge('raft_is_leader', '1 on the leader.', () => Number(peer.measures().status?.role === 'leader')),
    gauge('raft_last_index', 'Last entry in the log.', () => peer.measures().status?.lastIndex),
    gauge(
      'raft_durable_index',
      'Last entry that is durable on this peer.',
      () => peer.measures().status?.durable,
    ),
    gauge('raft_commit_index', 'Last entry known to be committed.', () => peer.measures().status?.commit),
    gauge('raft_applied_index', 'Last entry applied to the state.', () => peer.view.appliedIndex),
    gauge('raft_base_index', 'Last entry removed by log compaction.', () => peer.measures().status?.base),
    gauge('raft_voters', 'Voters of the configuration in effect.', () => peer.cluster().quorum.voters),
    gauge('raft_quorum_need', 'Voters needed for a quorum.', () => peer.cluster().quorum.need),
    gauge(
      'raft_quorum_have',
      'Voters with recent contact, on the leader.',
      () => peer.cluster().quorum.have ?? undefined,
    ),
    gauge('raft_leader_last_contact_seconds', 'Time since the last contact with a leader.', () =>
      seconds(peer.freshness().lastContactMs),
    ),
    {
      ...gauge('raft_peer_match_index', 'Last entry replicated to each peer, on the leader.', () =>
        members(({ match }) => match),
      ),
      labels: ['peer'],
    },
    {
      ...gauge('raft_peer_last_contact_seconds', 'Time since the last contact with each peer.', () =>
        members(({ lastContactMs }) => seconds(lastContactMs) ?? null),
      ),
      labels: ['peer'],
    },
    {
      ...gauge(
        'raft_leader_changes_total',
        'Leader changes that this peer observed.',
        () => peer.measures().leaderChanges,
      ),
      kind: 'counter',
    },
  ];
}

function diskMetrics({ log, peer }: MetricSources): readonly Metric[] {
  return [
    {
      name: 'log_size_bytes',
      help: 'Size of the log on disk.',
      kind: 'gauge',
      read: () => log.stats().bytes,
    },
    {
      name: 'log_segments',
      help: 'Segment files of the log.',
      kind: 'gauge',
      read: () => log.stats().segments,
    },
    {
      name: 'log_written_bytes_total',
      help: 'Bytes written to the log; divide by orion_applied_command_bytes_total for the write amplification.',
      kind: 'counter',
      read: () => log.stats().bytesWritten,
    },
    { name: 'log_syncs_total', help: 'Syncs of the log.', kind: 'counter', read: () => log.stats().syncs },
    {
      name: 'log_sync_p99_seconds',
      help: '99th percentile of the last 1,000 syncs of entries.',
      kind: 'gauge',
      read: () => seconds(log.stats().syncP99Ms),
    },
    {
      name: 'disk_free_bytes',
      help: 'Free space on the disk of the log.',
      kind: 'gauge',
      read: () => log.stats().free,
    },
    {
      name: 'applied_command_bytes_total',
      help: 'Bytes of the commands that were applied.',
      kind: 'counter',
      read: () => peer.measures().appliedBytes,
    },
    {
      name: 'state_unflushed_rows',
      help: 'Changed rows that are not on disk yet; the log has them.',
      kind: 'gauge',
      read: () => peer.measures().unflushedRows,
    },
    {
      name: 'state_rows',
      help: 'Objects by kind.',
      kind: 'gauge',
      labels: ['kind'],
      read: () =>
        (['services', 'nodes', 'assignments', 'settings', 'events'] as const).map((kind) => ({
          labels: { kind },
          value: peer.view[kind].size,
        })),
    },
    {
      name: 'state_operations',
      help: 'Writes of users that the audit retains.',
      kind: 'gauge',
      read: () => peer.view.operationCountBefore(Number.POSITIVE_INFINITY),
    },
  ];
}

function otherMetrics({ peer, transport, dispatcher }: MetricSources): readonly Metric[] {
  return [
    {
      name: 'agent_sessions',
      help: 'Agents connected to this peer.',
      kind: 'gauge',
      read: () => dispatcher.sessions,
    },
    {
      name: 'peer_links',
      help: 'Peers connected to this one.',
      kind: 'gauge',
      read: () => peer.measures().links,
    },
    {
      name: 'peer_refusals_total',
      help: 'Links refused by either side.',
      kind: 'counter',
      read: () => transport.stats().refusals,
    },
    {
      name: 'peer_dropped_messages_total',
      help: 'Messages to peers dropped because the link was down or its queue full; Raft resends its messages.',
      kind: 'counter',
      read: () => transport.stats().drops,
    },
  ];
}
