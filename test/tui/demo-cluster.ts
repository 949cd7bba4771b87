// The peers of the demo's cluster, its figures, and the revisions of its service `api`.

import type { NodeHistory, ServiceUsage, Usage } from '../../src/protocol/agent/usage.ts';
import type { ClusterView, LossResponse, PeerView, RevisionView } from '../../src/protocol/api/api.ts';
import type { Destination, NodeDrain } from '../../src/protocol/api/plans.ts';
import type { PlannedMove } from '../../src/protocol/api/rebalance.ts';
import type { Stats } from '../../src/protocol/api/watch.ts';
import { ago, demoMs, demoObjects, GiB, workload } from './demo.ts';

function peer(id: string, index: number, more: Partial<PeerView> = {}): PeerView {
  return {
    id,
    storeId: `store-${id}`,
    api: `http://10.0.0.${index}:6060`,
    raft: `10.0.0.${index}:7060`,
    role: 'follower',
    voter: true,
    match: 18_233,
    replication: 'replicate',
    lastContactMs: 12,
    version: '0.1.0',
    ...more,
  };
}

export const demoCluster: ClusterView = {
  clusterId: 'c-1',
  name: 'home',
  self: 'pi-2',
  leader: 'pi-2',
  term: 7,
  commitIndex: 18_233,
  appliedIndex: 18_233,
  peers: [
    peer('pi-1', 1),
    peer('pi-2', 2, { role: 'leader', replication: null, lastContactMs: null }),
    peer('pi-3', 3, { match: 18_190, lastContactMs: 640 }),
  ],
  quorum: { need: 2, have: 3, voters: 3 },
  log: { base: 5_000, lastIndex: 18_233, bytes: 4_400_000 },
  alarms: [],
};

export function demoStats(second = 0, more: Partial<ClusterView> = {}): Stats {
  const wave = (phase: number): number => 0.5 + 0.35 * Math.sin((second + phase) / 5);
  return {
    at: demoMs,
    ageMs: 0,
    cluster: { ...demoCluster, ...more },
    disk: { fsyncP99Ms: 4, logBytes: 4_400_000 },
    peers: {
      'pi-1': { fsyncP99Ms: 5.2, logBytes: 4_400_000, appliedIndex: 18_233 },
      'pi-2': { fsyncP99Ms: 4, logBytes: 4_400_000, appliedIndex: 18_233 },
      'pi-3': { fsyncP99Ms: 61, logBytes: 4_380_000, appliedIndex: 18_190 },
    },
    nodes: Object.fromEntries(
      ['pi-1', 'pi-2', 'pi-3', 'pi-4'].map((name, index) => [
        name,
        { cpu: 4 * wave(index * 4), memory: (2 + index) * GiB, atMs: demoMs },
      ]),
    ),
  };
}

function revision(number: number, more: Partial<RevisionView>): RevisionView {
  return {
    revision: number,
    index: number,
    time: ago(48 + (7 - number) * 4_000),
    actor: 'anonymous',
    result: 'superseded',
    spec: { ...workload, replicas: 4, placement: { labels: {}, strategy: 'spread' } },
    labels: {},
    ...more,
  };
}

const debugging = { ...revision(6, {}).spec, env: { DEBUG: '1' } };

export const demoRevisions: readonly RevisionView[] = [
  revision(7, { result: 'progressing', repeats: 5 }),
  revision(6, { spec: debugging }),
  revision(5, { result: 'failed' }),
];

/** Of every node: the leader's answer does not depend on which one a test asks about. */
export const demoPlacement: LossResponse['placement'] = [
  { service: 'web', index: 0, node: 'pi-3' },
  { service: 'mail', index: 0, node: null, reason: '3 node(s) lack the labels; 1 node(s) are not ready' },
];

export const demoMoves: readonly PlannedMove[] = [
  { service: 'web', index: 2, assignment: 'web-2-r4', from: 'pi-4', to: 'pi-2' },
  { service: 'api', index: 3, assignment: 'api-3-r6', from: 'pi-4', to: 'pi-1' },
];

/** The leader's plans for the demo. */
export const demoPlanner = {
  planRebalance: async () => ({ moves: demoMoves }),
  planDrain: async ([node = '']: readonly string[]): Promise<readonly NodeDrain[]> => [
    {
      node,
      departures: [
        { kind: 'replica', name: 'web/0', to: 'pi-3' },
        { kind: 'replica', name: 'mail/0', obstacle: 'no other node has the label disk=hdd' },
      ],
    },
  ],
  planMove: async (volumes: readonly string[]): Promise<readonly Destination[]> =>
    [{ node: 'pi-1', obstacle: 'pi-1 is cordoned' }, { node: 'pi-3' }].map((one) =>
      Object.assign(one, { from: ['pi-2'], volumes, services: [] }),
    ),
};

const MiB = 2 ** 20;
/** Fifteen minutes, ten seconds apart, with a burst at the end of the first third. */
const history = (base: number, burst: number, length = 90): number[] =>
  Array.from({ length }, (_, index) => base + burst * Math.exp(-(((index - 30) / 8) ** 2)));

const runningReplicas = demoObjects.flatMap((one) =>
  one.kind === 'Assignment' && one.status.state === 'running' ? [one] : [],
);

export const demoUsage: Usage = {
  at: demoMs,
  nodes: [],
  replicas: runningReplicas.map(({ metadata, spec, status }, order) => ({
    service: spec.service,
    index: spec.index,
    assignment: metadata.name,
    node: spec.node,
    restarts: status.restarts,
    cpu: 0.5 / (order + 1),
    memory: (60 + order * 12) * MiB,
    ...(order === 2 ? {} : { eventLoopLagMs: order === 1 ? 140 : 2 + order }),
    ...(order === 3 ? { limits: { memory: 100 * MiB } } : {}),
  })),
};

export const demoServiceUsage = (service: string): ServiceUsage => ({
  stepSeconds: 10,
  replicas: runningReplicas
    .filter(({ spec }) => spec.service === service)
    .map(({ metadata, spec }, order) => ({
      index: spec.index,
      assignment: metadata.name,
      node: spec.node,
      cpu: history(0.1, 0.4, 90 - order * 25),
      memory: history(60 * MiB, 20 * MiB, 90 - order * 25),
      eventLoopLagMs: history(2, order === 0 ? 60 : 0),
    })),
  missing: [],
});

export const demoNodeHistory: NodeHistory = {
  stepSeconds: 10,
  cpu: [null, null, ...history(1, 3, 88)],
  memory: history(2 * GiB, GiB),
  disk: history(20 * GiB, 0),
};
