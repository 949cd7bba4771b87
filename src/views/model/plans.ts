// What the leader answers to "what if": where the replicas of a node would go without it, and which moves make nodes even.

import type { LossResponse } from '../../protocol/api/api.ts';
import type { PlannedMove } from '../../protocol/api/rebalance.ts';
import type { Text } from './outcome.ts';
import { Rebalance } from './rebalance.ts';
import type { Answer } from './response.ts';
import { moveText, plural } from './wording.ts';

type Placement = LossResponse['placement'];

/** Replicas and moves that a question lists. */
const listedMax = 8;

export class Plans {
  /** By node. */
  readonly losses = new Map<string, Answer<Placement>>();
  moves: Answer<readonly PlannedMove[]>;
  readonly rebalance = new Rebalance();
}

/** `1 replica fits no other node`, and for each why. */
export function lossText(answer: Answer<Placement>): readonly Text[] {
  if (answer === undefined) return [{ text: 'planning their placement', tone: 'dim' }];
  if ('error' in answer) return [{ text: `cannot plan their placement: ${answer.error}`, tone: 'warn' }];
  const homeless = answer.value.filter(({ node }) => node === null);
  if (homeless.length === 0)
    return [{ text: 'every replica that moves fits on another node', tone: 'good' }];
  const lines = homeless.map(
    ({ service, index, reason = 'no node fits' }) => `  ${service}/${index}: ${reason}`,
  );
  const verb = homeless.length === 1 ? 'fits' : 'fit';
  return [
    { text: `${plural(homeless.length, 'replica')} ${verb} no other node:`, tone: 'bad' },
    ...listed(lines),
  ];
}

export function movesText(answer: Answer<readonly PlannedMove[]>): readonly Text[] {
  if (answer === undefined) return [{ text: 'planning the moves', tone: 'dim' }];
  if ('error' in answer) return [{ text: answer.error, tone: 'bad' }];
  const count = answer.value.length;
  if (count === 0) return [{ text: 'nodes are balanced: nothing has to move', tone: 'good' }];
  return [
    { text: `${plural(count, 'replica')} will move${count > 1 ? ', one at a time' : ''}:`, tone: 'plain' },
    ...listed(answer.value.map((move) => `  ${moveText(move)}`)),
    { text: 'Each replacement starts before the old replica stops.', tone: 'dim' },
  ];
}

function listed(lines: readonly string[]): readonly Text[] {
  const more = lines.length - listedMax;
  const shown = more > 1 ? lines.slice(0, listedMax) : lines;
  const rest = more > 1 ? [`  and ${more} more`] : [];
  return [...shown, ...rest].map((text) => ({ text, tone: 'plain' }));
}
