// The checks of an upgrade, from the leader's view of the cluster. Each returns a problem, or undefined.

import { isSmallCluster } from '../../model/small-cluster.ts';
import type { UpgradeReport } from '../../model/upgrade.ts';
import type { ClusterView, PeerView } from '../../protocol/api/api.ts';
import { alertNameOf } from '../../views/explain/alert-text.ts';
import { upgradeLimits } from './limits.ts';
import type { MachineUpgrade } from './schema.ts';

export interface Fleet {
  readonly cluster: Pick<ClusterView, 'self' | 'peers' | 'commitIndex' | 'alarms'>;
  /** By node; undefined if its agent did not respond. `proxy`: the build of its proxy, if it runs one. */
  readonly reports: ReadonlyMap<
    string,
    (UpgradeReport & { readonly proxy?: string | null | undefined }) | undefined
  >;
}

const disablingAlarms = new Set(['corruption', 'disk-full', 'state-differs', 'disk-stalled', 'outdated']);

export const peerOf = ({ cluster }: Fleet, name: string): PeerView | undefined =>
  cluster.peers.find(({ id }) => id === name);

function peerProblem({ cluster }: Fleet, { id, lastContactMs, match }: PeerView): string | undefined {
  const alarm = cluster.alarms.find(({ peer, kind }) => peer === id && disablingAlarms.has(kind));
  if (alarm !== undefined) return `has the alert ${alertNameOf(alarm)}`;
  if (id === cluster.self) return undefined;
  if (lastContactMs === null || lastContactMs > upgradeLimits.contactMs) return 'is not connected';
  return (match ?? 0) < Math.max(1, cluster.commitIndex - upgradeLimits.lagEntriesMax)
    ? 'has not caught up'
    : undefined;
}

/** Whether the other voters are a majority while the machine restarts. In a small cluster they never are, so they only have to work. */
export function quorumProblem(fleet: Fleet, name: string): string | undefined {
  if (peerOf(fleet, name)?.voter !== true) return undefined;
  const voters = fleet.cluster.peers.filter(({ voter }) => voter);
  const problems = voters.flatMap((peer) => {
    const problem = peer.id === name ? undefined : peerProblem(fleet, peer);
    return problem === undefined ? [] : `${peer.id} ${problem}`;
  });
  const size = { voters: voters.length, peers: fleet.cluster.peers.length, nodes: fleet.reports.size };
  if (problems.length === 0 && isSmallCluster(size)) return undefined;
  if (voters.length - 1 - problems.length > voters.length / 2) return undefined;
  return `stopping ${name} would end the quorum: ${problems.join(', ') || 'the cluster has fewer than three voters'}`;
}

/** Whether agent, proxy and peer of the machine work, and run the new build. */
export function machineProblem(fleet: Fleet, { name, to }: MachineUpgrade): string | undefined {
  const report = fleet.reports.get(name);
  if (report === undefined) return 'its agent is not connected';
  const peer = peerOf(fleet, name);
  const problem = peer && peerProblem(fleet, peer);
  if (problem !== undefined) return `its peer ${problem}`;
  const builds = { agent: report.build, proxy: report.proxy, peer: peer?.version };
  const other = Object.entries(builds).find(([, build]) => build !== undefined && build !== to);
  return other && `its ${other[0]} runs ${other[1] ?? 'another build'}`;
}
