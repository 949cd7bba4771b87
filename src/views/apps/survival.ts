// Describes whether an app survives the loss of its machine. The leader finds the obstacles (src/features/apps/control/survival.ts).

import type { OrionClient } from '../../client/client.ts';
import { isOrionError } from '../../lib/errors.ts';
import type { AppLoss, AppView, Obstacle, PlannedApp, Survives } from '../../protocol/api/apps.ts';
import type { Span, Tone } from '../model/cells.ts';
import type { World } from '../model/world.ts';

/** More nodes than this are counted instead of named. */
const namedNodesMax = 3;

const tones = { yes: 'good', manual: 'warn', no: 'bad' } as const satisfies Record<Survives, Tone>;

const isLasting = ({ isPassing }: Obstacle): boolean => isPassing !== true;

/** Whether `orion volume failover` overcomes the obstacle. */
const allowsManualFailover = ({ kind }: Obstacle): boolean =>
  ['manual-failover', 'stale-copy', 'cache', 'node-down'].includes(kind);

/** Whether the obstacle would make `failover: auto` useless. A missing image may still be pulled, and a rehearsal may be outdated. */
export const blocksFailover = (obstacle: Obstacle): boolean =>
  isLasting(obstacle) && !['manual-failover', 'no-image', 'rehearsal'].includes(obstacle.kind);

export function survivalWith(obstacles: readonly Obstacle[]): Survives {
  if (obstacles.length === 0) return 'yes';
  return obstacles.every(allowsManualFailover) ? 'manual' : 'no';
}

/** The verdict once the temporary obstacles are gone. */
export const outlookOf = (obstacles: readonly Obstacle[]): Survives =>
  survivalWith(obstacles.filter(isLasting));

/** An app that is still being set up is no cause for alarm. */
export const survivalTone = ({
  survives,
  obstacles,
  startsEmpty,
}: Pick<AppLoss, 'survives' | 'obstacles' | 'startsEmpty'>): Tone =>
  startsEmpty !== undefined || (survives === 'no' && outlookOf(obstacles) !== 'no')
    ? 'warn'
    : tones[survives];

const verdicts = {
  yes: 'Survives its machine',
  manual: 'Survives its machine after a manual failover',
  no: 'Does not survive its machine',
} as const;

type DataLoss = Pick<AppLoss, 'losesNothing' | 'startsEmpty'>;

/** Continues a sentence about an app that survives. */
function lossText({ losesNothing, startsEmpty }: DataLoss): string {
  if (startsEmpty !== undefined) return `, but loses all data of ${listed(startsEmpty, 'and')}`;
  return losesNothing ? ', and loses nothing' : '';
}

export function survivalVerdict({ status }: AppView, { nodes }: World): Span {
  const { survives, obstacles } = status;
  const tone = survivalTone(status);
  if (survives === 'manual' && obstacles.some(({ kind }) => kind === 'node-down'))
    return { text: 'Waits for a failover', tone };
  if (survives === 'yes' && status.nodes.some((name) => nodes.get(name)?.status.state === 'down'))
    return { text: 'Its machine is down, and it will continue on another one by itself', tone: 'warn' };
  const yet = survives === 'no' && tone !== 'bad' ? ' yet' : '';
  return { text: verdicts[survives] + yet + lossText(status), tone };
}

/** For tables. Empty if only the writes since a copy are lost. */
export function dataLossText({ losesNothing, startsEmpty }: DataLoss): string {
  if (startsEmpty !== undefined) return `loses ${listed(startsEmpty, 'and')}`;
  return losesNothing ? 'loses nothing' : '';
}

export const survivalText = ({ status }: AppView): string =>
  [status.survives, dataLossText(status)].filter(Boolean).join(', ');

export const obstacleText = ({ message, hint }: Obstacle): string =>
  hint === undefined ? message : `${message}. To change that: ${hint}`;

/** By name. Empty for peers before 0.4.0, which a hub reports as FORBIDDEN. */
export async function readSurvival(client: OrionClient): Promise<ReadonlyMap<string, AppView>> {
  try {
    return new Map((await client.apps()).map((app) => [app.metadata.name, app]));
  } catch (error) {
    if (isOrionError(error, 'NOT_FOUND', 'FORBIDDEN')) return new Map();
    throw error;
  }
}

export const listed = (names: readonly string[], word: string): string =>
  names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} ${word} ${names.at(-1)}`;

/** One line, such as "photos survives the loss of pi-1: it continues on pi-2 by itself." */
export function survivalLine({ metadata: { name }, status }: AppView): string {
  const outlook = outlookOf(status.obstacles);
  const losses = status.losses.filter(({ obstacles }) => outlookOf(obstacles) === outlook);
  const nodes = losses.map(({ node }) => node);
  const lost = nodes.length > namedNodesMax ? `any of ${nodes.length} nodes` : listed(nodes, 'or');
  const to = losses.length === 1 ? (losses[0]?.to ?? []) : [];
  return `${name} ${predicateOf({ ...status, name, node: lost || 'a machine', to })}`;
}

/** That line for one node, without the name at its start. */
export function predicateOf({ name, node, to, obstacles, ...data }: Omit<PlannedApp, 'survives'>): string {
  const outlook = outlookOf(obstacles);
  const reasons = obstacles.filter(
    (one) => isLasting(one) && (outlook !== 'no' || !allowsManualFailover(one)),
  );
  const [first] = reasons;
  const more = reasons.length > 1 ? ` (and ${reasons.length - 1} more: see \`orion get app ${name}\`)` : '';
  const why = first && `${obstacleText({ ...first, message: first.message + more })}.`;
  if (outlook === 'no') return `does not survive the loss of ${node}: ${why}`;
  const where = to.length === 0 || to.length > namedNodesMax ? '' : ` on ${listed(to, 'and')}`;
  const loss = lossText(data);
  const how =
    outlook === 'yes'
      ? `by itself${loss}${data.startsEmpty === undefined ? '' : `, which would start empty. To change that: ${keepDataHint}`}.`
      : `only after \`orion volume failover app/${name}\`${loss}: ${why}`;
  const passing = obstacles.find((one) => !isLasting(one));
  if (passing !== undefined && outlook !== survivalWith(obstacles)) {
    const now = survivalWith(obstacles) === 'no' ? '' : ' by itself';
    return `does not survive the loss of ${node}${now} yet: ${passing.message}. Once it is set up, it will continue${where} ${how}`;
  }
  return `survives the loss of ${node}${outlook === 'yes' ? `: it continues${where}` : ''} ${how}`;
}

const keepDataHint =
  'set `copies: 1`, or `cache: false` to have it wait, or `cache: true` if the data can be rebuilt';

/** `orion start` knows the file, and puts its own command in place of this one. */
export const protectHint = 'run `orion start FILE --protect` in the directory of its Compose file';
