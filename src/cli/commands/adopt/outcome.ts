// What `orion adopt` says at its end: how many apps survive, and each one for which the cluster contradicts the plan. Pure.

import { groupedLines, type Note } from '../../../importing/grouping.ts';
import type { AppView, Obstacle } from '../../../protocol/api/apps.ts';
import { obstacleText } from '../../../views/apps/survival-line.ts';
import { blocksFailover, isLasting } from '../../../views/apps/survival.ts';
import { type Item, verdictOf } from './plan.ts';
import { survivorsText } from './table.ts';

/** `isSmall`: the cluster cannot replace this machine yet, and so cannot confirm that an app survives, but only rule it out. */
export function outcomeOf(
  apps: readonly AppView[],
  items: readonly Item[],
  isSmall: boolean,
): readonly string[] {
  const counts = (one: Obstacle): boolean =>
    !isSmall || (one.smallCluster === undefined && blocksFailover(one));
  const verdicts = apps.map(({ metadata: { name }, status }) => {
    const isPromised = items.every((one) => one.project !== name || verdictOf(one) === 'yes');
    const obstacle = status.obstacles.find(counts);
    return { name, isPromised, obstacle, survives: obstacle === undefined && (isPromised || !isSmall) };
  });
  const surprises = verdicts
    .filter(({ isPromised, survives }) => isPromised !== survives)
    .map(({ name, obstacle }): Note => ({ subject: name, text: surpriseText(obstacle) }));
  return [
    survivorsText(verdicts.filter(({ survives }) => survives).length, apps.length, isSmall),
    ...groupedLines(surprises, { isUrgent: false }),
  ];
}

const surpriseText = (obstacle: Obstacle | undefined): string =>
  obstacle === undefined
    ? 'Unlike in the plan, it survives: the cluster finds no obstacle.'
    : `Unlike in the plan, it does not survive${isLasting(obstacle) ? '' : ' yet'}: ${obstacleText(obstacle)}.`;
