// Describes the result of a rehearsal.

import type { Rehearsal } from '../../model/services/rehearsal-schema.ts';
import type { Tone } from '../model/cells.ts';
import { ageOf } from '../text.ts';

export const rehearsalTones = {
  passed: 'good',
  failed: 'bad',
  impossible: 'warn',
} as const satisfies Record<Rehearsal['result'], Tone>;

/** Such as `passed on pi-2`. */
export const rehearsalHead = ({ result, node }: Rehearsal): string =>
  `${result === 'impossible' ? 'was impossible' : result}${node === undefined ? '' : ` on ${node}`}`;

/** One sentence. The cause of a failure is among the obstacles of the app. */
export function rehearsalLine(rehearsal: Rehearsal, nowMs: number): string {
  const { at, result, message } = rehearsal;
  const detail = result === 'failed' ? '' : `: ${message.split('\n', 1)[0]}`;
  return `Its last rehearsal, ${ageOf(at, nowMs)} ago, ${rehearsalHead(rehearsal)}${detail}.`;
}
