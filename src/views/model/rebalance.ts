// A rebalance that somebody confirmed: one move after another, until nodes are even.
//
// B1. Each move is planned anew on what there is then, so that other changes meanwhile do no harm.
// B2. A move is over when the replaced replica is gone. If its replacement fails or goes, nothing more moves.
// B3. It lasts as long as this screen. The cluster completes the move that is under way.

import { messageOf } from '../../lib/errors.ts';
import type { PlannedMove } from '../../protocol/api/rebalance.ts';
import { assertReplacement, isReplacement } from '../explain/move-progress.ts';
import type { Write } from './messages.ts';
import { type Outcome, say } from './outcome.ts';
import { send, write } from './questions.ts';
import type { Fetched } from './response.ts';
import { moveText, plural } from './wording.ts';
import type { World } from './world.ts';

export const moveWrite = (move: PlannedMove): Write => ({
  ...write(
    `move ${moveText(move)}`,
    (client) => client.move(move.service, move.index, move.to),
    () => 'started',
  ),
  move,
});

type Phase =
  | { readonly kind: 'idle' }
  /** The cluster was asked for a move. */
  | { readonly kind: 'sending' }
  /** The leader was asked for the next move. */
  | { readonly kind: 'planning' }
  | { readonly kind: 'moving'; readonly move: PlannedMove; readonly hasReplacement: boolean };

export class Rebalance {
  #phase: Phase = { kind: 'idle' };
  #done = 0;

  get isRunning(): boolean {
    return this.#phase.kind !== 'idle';
  }

  /** The first move is sent. */
  start(): void {
    this.#done = 0;
    this.#phase = { kind: 'sending' };
  }

  stop(): void {
    this.#phase = { kind: 'idle' };
  }

  onMoveAccepted(move: PlannedMove): void {
    if (this.isRunning) this.#phase = { kind: 'moving', move, hasReplacement: false };
  }

  /** B1. */
  onPlan(response: Fetched<readonly PlannedMove[]>): Outcome | undefined {
    if (this.#phase.kind !== 'planning' || response === undefined) return undefined;
    if ('error' in response) {
      this.stop();
      return say(`the rebalance stopped: ${response.error}`, 'bad');
    }
    const [move] = response.value;
    if (move !== undefined) {
      this.#phase = { kind: 'sending' };
      return send([moveWrite(move)]);
    }
    this.stop();
    return say(`nodes are balanced: ${plural(this.#done, 'replica')} moved`, 'good');
  }

  /** B2. */
  onChange(world: World): Outcome | undefined {
    if (this.#phase.kind !== 'moving') return undefined;
    const { move, hasReplacement } = this.#phase;
    const replacement = world.assignmentsOfService(move.service).find((one) => isReplacement(move, one));
    if (replacement === undefined && !hasReplacement) return undefined; // the watch is behind the answer
    try {
      assertReplacement(move, replacement);
    } catch (error) {
      this.stop();
      return say(`the rebalance stopped: ${messageOf(error)}`, 'bad');
    }
    if (world.assignments.has(move.assignment)) {
      this.#phase = { ...this.#phase, hasReplacement: true };
      return undefined;
    }
    this.#done += 1;
    this.#phase = { kind: 'planning' };
    return { kind: 'do', effects: [{ kind: 'moves' }] };
  }

  /** What is under way, for the frame; undefined while nothing is. */
  get note(): string | undefined {
    if (!this.isRunning) return undefined;
    const moving = this.#phase.kind === 'moving' ? `, ${moveText(this.#phase.move)}` : '';
    return `rebalance: ${this.#done} moved${moving}`;
  }
}
