// The obstacles that follow from the cluster's voters. On one or two machines they are no faults, and have the mark `smallCluster`.

import type { Volume } from '../../../model/objects.ts';
import { workersOf } from '../../../model/scheduling/witness.ts';
import { secondMachineHint, thirdMachineHint, tolerantVoters } from '../../../model/small-cluster.ts';
import type { Obstacle } from '../../../protocol/api/apps.ts';
import { quorumWithout, runsOn } from '../../../views/explain/quorum.ts';
import { absenceOf } from '../../../views/kinds/peer.ts';
import { expectsHolder } from '../../volumes/control/copies.ts';
import type { SurvivalFacts } from './facts.ts';
import { addMachineHint } from './hints.ts';

const oneMachine: Obstacle = {
  kind: 'quorum',
  message: 'the cluster has one machine',
  hint: secondMachineHint,
  smallCluster: 'one-machine',
};

const takeover: Obstacle = {
  kind: 'quorum',
  message: 'without a third voter, the surviving machine needs `orion cluster takeover`',
  hint: thirdMachineHint,
  smallCluster: 'takeover',
};

export const suspendedFailover: Obstacle = {
  kind: 'manual-failover',
  message: 'the cluster has fewer than three voters',
  hint: thirdMachineHint,
  smallCluster: 'few-voters',
};

export function quorumObstacles(name: string, facts: SurvivalFacts): readonly Obstacle[] {
  const { view, cluster } = facts;
  const node = view.nodes.get(name);
  if (node === undefined) return [];
  const { outcome, left, need, voters } = quorumWithout(node, [...view.nodes.values()], cluster);
  if (outcome === 'holds') return [];
  if (outcome === 'unknown') {
    const message = `the cluster has no quorum without ${name} if a voter runs on its machine`;
    return [{ kind: 'quorum', message, hint: 'give each node the name of its peer, or have three voters' }];
  }
  const message = `the cluster has no quorum without ${name} (${left} of ${voters} voters left, ${need} needed)`;
  if (voters >= tolerantVoters)
    return [
      { kind: 'quorum', message, hint: 'have a working voter on three machines: see `orion cluster status`' },
    ];
  const hasSurvivor = cluster.peers.some(
    (peer) => !peer.witness && !runsOn(peer, node) && absenceOf(peer) === undefined,
  );
  return [hasSurvivor ? takeover : fewVoters(message)];
}

/** Two voters fail twice as often as one, so they are never enough, wherever they run. */
export const twoVoters = (facts: SurvivalFacts): readonly Obstacle[] =>
  facts.cluster.quorum.voters === 2
    ? [fewVoters('the cluster has no quorum without either of its two voters')]
    : [];

const fewVoters = (message: string): Obstacle => ({
  kind: 'quorum',
  message,
  hint: `${addMachineHint}, until there are three voters`,
  smallCluster: 'few-voters',
});

/** Gives the cluster's size as one obstacle instead of each of its effects. `volumes`: those of the app. */
export function withSizeOnce(
  obstacles: readonly Obstacle[],
  volumes: readonly Volume[],
  { view, cluster }: SurvivalFacts,
): readonly Obstacle[] {
  if (!obstacles.some(({ kind }) => kind === 'quorum')) return obstacles;
  const found = obstacles.filter((one) => one !== suspendedFailover);
  const isAlone =
    workersOf(view.nodes.values()).length === 1 &&
    cluster.peers.filter(({ witness }) => !witness).length === 1 &&
    !volumes.some((one) => expectsHolder(one, view));
  if (!isAlone) return found;
  return [oneMachine, ...found.filter(({ kind, hint }) => kind !== 'quorum' && hint !== addMachineHint)];
}
