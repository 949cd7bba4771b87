// Completes a peer's view of the cluster with what only the leader knows: contact, replication and the quorum.

import type { OrionClient } from '../../client/index.ts';
import type { ClusterView } from '../../protocol/api/api.ts';
import type { LeaderStats } from '../../protocol/api/watch.ts';

/** How long to wait for a leader that may just have failed. */
const leaderWaitMs = 2_000;

/** Undefined if the peer of `local` knows no leader, or the leader is silent. */
export async function leaderStats(client: OrionClient, local: ClusterView): Promise<LeaderStats | undefined> {
  if (local.leader === null) return undefined;
  return client.stats(AbortSignal.timeout(leaderWaitMs)).catch(() => undefined);
}

/** The leader's view if it is available, else `local`. It has the alarms of both. */
export async function leaderView(client: OrionClient, local: ClusterView): Promise<ClusterView> {
  if (local.leader === local.self) return local;
  const view = (await leaderStats(client, local))?.cluster ?? local;
  const onlyLocal = local.alarms.filter(
    ({ peer, kind }) => !view.alarms.some((alarm) => alarm.peer === peer && alarm.kind === kind),
  );
  return { ...view, alarms: [...view.alarms, ...onlyLocal] };
}

/** The cluster as the leader sees it, with the identity and log position of the peer that responds. */
export async function clusterStatus(client: OrionClient): Promise<ClusterView> {
  const local = await client.cluster();
  const { leader, term, peers, quorum, alarms } = await leaderView(client, local);
  return { ...local, leader, term, peers, quorum, alarms };
}
