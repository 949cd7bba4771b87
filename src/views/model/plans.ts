// The leader's plans for the loss of a node and for a rebalance, and their texts.

import type { LossResponse } from '../../protocol/api/api.ts';
import type { AppView } from '../../protocol/api/apps.ts';
import type { PlannedMove } from '../../protocol/api/rebalance.ts';
import type { Text } from './cells.ts';
import type { Fetched } from './response.ts';
import { moveText, plural } from './wording.ts';

/** The most replicas or moves that a confirmation lists. */
const listedMax = 8;

export class Plans {
  /** By node. */
  readonly losses = new Map<string, Fetched<LossResponse>>();
  moves: Fetched<readonly PlannedMove[]>;
  /** By name. */
  apps: Fetched<ReadonlyMap<string, AppView>>;
}

/** `1 replica fits no other node`, and for each why. `carried`: services that the plan is wrong about, since they move with a volume. */
export function lossText(response: Fetched<LossResponse>, carried: ReadonlySet<string>): readonly Text[] {
  if (response === undefined) return [{ text: 'planning their placement', tone: 'dim' }];
  if ('error' in response) return [{ text: `cannot plan their placement: ${response.error}`, tone: 'warn' }];
  const unplaced = response.value.placement.filter(
    ({ node, service }) => node === null && !carried.has(service),
  );
  const which = carried.size === 0 ? 'every replica' : 'every other replica';
  if (unplaced.length === 0) return [{ text: `${which} that moves fits on another node`, tone: 'good' }];
  const lines = unplaced.map(
    ({ service, index, reason = 'no node fits' }) => `  ${service}/${index}: ${reason}`,
  );
  const verb = unplaced.length === 1 ? 'fits' : 'fit';
  return [
    { text: `${plural(unplaced.length, 'replica')} ${verb} no other node:`, tone: 'bad' },
    ...listed(lines),
  ];
}

export function movesText(response: Fetched<readonly PlannedMove[]>): readonly Text[] {
  if (response === undefined) return [{ text: 'planning the moves', tone: 'dim' }];
  if ('error' in response) return [{ text: response.error, tone: 'bad' }];
  const count = response.value.length;
  if (count === 0)
    return [
      { text: 'nodes are balanced: nothing has to move', tone: 'good' },
      { text: 'For apps with volumes, run `orion rebalance --with-data`.', tone: 'dim' },
    ];
  return [
    { text: `${plural(count, 'replica')} will move${count > 1 ? ', one at a time' : ''}:`, tone: 'plain' },
    ...listed(response.value.map((move) => `  ${moveText(move)}`)),
    { text: 'Each replacement starts before the old replica stops.', tone: 'dim' },
    ...(response.value.some(({ app }) => app !== undefined)
      ? [{ text: 'An app stops before it starts on its new node.', tone: 'warn' } as const]
      : []),
  ];
}

function listed(lines: readonly string[]): readonly Text[] {
  const more = lines.length - listedMax;
  const shown = more > 1 ? lines.slice(0, listedMax) : lines;
  const rest = more > 1 ? [`  and ${more} more`] : [];
  return [...shown, ...rest].map((text) => ({ text, tone: 'plain' }));
}
