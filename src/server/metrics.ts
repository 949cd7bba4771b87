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

const counter: typeof gauge = (...metric) => ({ ...gauge(...metric), kind: 'counter' });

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
    counter(
      'raft_leader_changes_total',
      'Leader changes that this peer observed.',
      () => peer.measures().leaderChanges,
    ),
  ];
}

function diskMetrics({ log, peer }: MetricSources): readonly Metric[] {
  return [
    gauge('log_size_bytes', 'Size of the log on disk.', () => log.stats().bytes),
    gauge('log_segments', 'Segment files of the log.', () => log.stats().segments),
    counter(
      'log_written_bytes_total',
      'Bytes written to the log; divide by orion_applied_command_bytes_total for the write amplification.',
      () => log.stats().bytesWritten,
    ),
    counter('log_syncs_total', 'Syncs of the log.', () => log.stats().syncs),
    gauge('log_sync_p99_seconds', '99th percentile of the last 1,000 syncs of entries.', () =>
      seconds(log.stats().syncP99Ms),
    ),
    gauge('disk_free_bytes', 'Free space on the disk of the log.', () => log.stats().free),
    counter(
      'applied_command_bytes_total',
      'Bytes of the commands that were applied.',
      () => peer.measures().appliedBytes,
    ),
    gauge(
      'state_unflushed_rows',
      'Changed rows that are not on disk yet; the log has them.',
      () => peer.measures().unflushedRows,
    ),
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
    gauge('state_operations', 'Writes of users that the audit retains.', () =>
      peer.view.operationCountBefore(Number.POSITIVE_INFINITY),
    ),
  ];
}

function otherMetrics({ peer, transport, dispatcher }: MetricSources): readonly Metric[] {
  return [
    gauge('agent_sessions', 'Agents connected to this peer.', () => dispatcher.sessions),
    gauge('peer_links', 'Peers connected to this one.', () => peer.measures().links),
    counter('peer_refusals_total', 'Links refused by either side.', () => transport.stats().refusals),
    counter(
      'peer_dropped_messages_total',
      'Messages to peers dropped because the link was down or its queue full; Raft resends its messages.',
      () => transport.stats().drops,
    ),
  ];
}
