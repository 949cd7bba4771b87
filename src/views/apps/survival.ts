// Describes whether an app survives the loss of its machine. The leader finds the obstacles (src/features/apps/control/survival.ts).

import type { OrionClient } from '../../client/client.ts';
import type { AppLoss, AppView, Obstacle, Survives } from '../../protocol/api/apps.ts';
import type { Span, Tone } from '../model/cells.ts';
import type { World } from '../model/world.ts';

const tones = { yes: 'good', manual: 'warn', no: 'bad' } as const satisfies Record<Survives, Tone>;

export const isLasting = ({ isPassing }: Obstacle): boolean => isPassing !== true;

export const needsTakeover = ({ smallCluster }: Obstacle): boolean => smallCluster === 'takeover';

export const isOneMachine = ({ smallCluster }: Obstacle): boolean => smallCluster === 'one-machine';

/** Whether `orion volume failover` or a takeover overcomes the obstacle. */
export const allowsManualFailover = (obstacle: Obstacle): boolean =>
  ['manual-failover', 'stale-copy', 'cache', 'node-down'].includes(obstacle.kind) || needsTakeover(obstacle);

/** Whether the obstacle would make `failover: auto` useless. A missing image may still be pulled, and a rehearsal may be outdated. */
export const blocksFailover = (obstacle: Obstacle): boolean =>
  isLasting(obstacle) &&
  obstacle.isPartial !== true &&
  !['manual-failover', 'no-image', 'rehearsal'].includes(obstacle.kind);

/** The first such obstacle. A small cluster has none, because it suspends automatic failover until that would succeed. */
export const blockerAmong = (obstacles: readonly Obstacle[]): Obstacle | undefined =>
  obstacles.some(({ smallCluster }) => smallCluster) ? undefined : obstacles.find(blocksFailover);

export function survivalWith(obstacles: readonly Obstacle[]): Survives {
  if (obstacles.length === 0) return 'yes';
  return obstacles.every(allowsManualFailover) ? 'manual' : 'no';
}

/** The verdict once the temporary obstacles are gone. */
export const outlookOf = (obstacles: readonly Obstacle[]): Survives =>
  survivalWith(obstacles.filter(isLasting));

/** An app that is still being set up is no cause for alarm, and neither is the size of a small cluster. */
export function survivalTone({ survives, obstacles }: Pick<AppLoss, 'survives' | 'obstacles'>): Tone {
  if (obstacles.some(isOneMachine)) return 'plain';
  if (survives === 'no' && outlookOf(obstacles) !== 'no') return 'warn';
  return survives === 'manual' && obstacles.every(({ smallCluster }) => smallCluster)
    ? 'plain'
    : tones[survives];
}

const verdicts = {
  yes: 'Survives its machine',
  manual: 'Survives its machine after a manual failover',
  no: 'Does not survive its machine',
} as const;

type DataLoss = Pick<AppLoss, 'losesNothing'>;

/** Continues a sentence about an app that survives. */
export const lossText = ({ losesNothing }: DataLoss): string => (losesNothing ? ', and loses nothing' : '');

export function survivalVerdict({ status }: AppView, { nodes }: World): Span {
  const { survives, obstacles } = status;
  const tone = survivalTone(status);
  if (obstacles.some(isOneMachine)) return { text: 'Depends on its machine', tone };
  if (survives === 'manual' && obstacles.some(({ kind }) => kind === 'node-down'))
    return { text: 'Waits for a failover', tone };
  if (survives === 'yes' && status.nodes.some((name) => nodes.get(name)?.status.state === 'down'))
    return { text: 'Its machine is down, and it will continue on another one by itself', tone: 'warn' };
  const yet = survives === 'no' && tone !== 'bad' ? ' yet' : '';
  return { text: verdicts[survives] + yet + lossText(status), tone };
}

/** For tables. Empty if only the writes since a copy are lost. */
export const dataLossText = ({ losesNothing }: DataLoss): string => (losesNothing ? 'loses nothing' : '');

export const survivalText = ({ status }: AppView): string =>
  [status.survives, dataLossText(status)].filter(Boolean).join(', ');

/** By name. */
export async function readSurvival(client: OrionClient): Promise<ReadonlyMap<string, AppView>> {
  return new Map((await client.apps()).map((app) => [app.metadata.name, app]));
}

export const listed = (names: readonly string[], word: string): string =>
  names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} ${word} ${names.at(-1)}`;

/** `orion start` knows the file, and puts its own command in place of this one. */
export const protectHint = 'run `orion start FILE --protect` in the directory of its Compose file';
