// The vocabulary of states. A word has one meaning and one tone in the CLI, the terminal UI and the dashboard.

import type { Node } from '../../model/objects.ts';
import { shownNodeState } from '../../model/scheduling/node.ts';
import { isWitness } from '../../model/scheduling/witness.ts';
import type { Span, Tone } from './cells.ts';

export const stateTones = {
  // As requested.
  ready: 'good',
  running: 'good',
  completed: 'good',
  succeeded: 'good',
  external: 'plain',
  // Changing, or working with restrictions.
  pending: 'warn',
  waiting: 'warn',
  starting: 'warn',
  updating: 'warn',
  canary: 'warn',
  paused: 'warn',
  reverted: 'warn',
  degraded: 'warn',
  cancelling: 'warn',
  cordoned: 'warn',
  draining: 'warn',
  drained: 'warn',
  leaving: 'warn',
  unknown: 'warn',
  // Broken.
  crashing: 'bad',
  failed: 'bad',
  unready: 'bad',
  unplaced: 'bad',
  blocked: 'bad',
  lost: 'bad',
  down: 'bad',
  // Idle on purpose.
  sleeping: 'dim',
  stopping: 'dim',
  stopped: 'dim',
  exited: 'dim',
  cancelled: 'dim',
  off: 'dim',
  'never ran': 'dim',
} as const satisfies Record<string, Tone>;

export type State = keyof typeof stateTones;

export const stateSpan = (state: State): Span => ({ text: state, tone: stateTones[state] });

export function nodeSpan(node: Node): Span {
  const state = stateSpan(shownNodeState(node));
  return isWitness(node) ? { ...state, text: `${state.text} (witness)` } : state;
}
