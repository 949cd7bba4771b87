// Drives a confirmed rebalance: one move at a time, until the nodes are balanced.
//
// B1. Each move is planned again from the current state, so concurrent changes are harmless.
// B2. A move is complete when the old replica is gone. If its replacement fails or disappears, the rebalance stops.
// B3. It runs only while the UI is open. The cluster completes the current move.

import { messageOf } from '../../lib/errors.ts';
import type { Assignment, Service } from '../../model/objects.ts';
import type { PlannedMove } from '../../protocol/api/rebalance.ts';
import { assertReplacement, hasAppMoveBegun, hasAppMoved, isReplacement } from '../explain/move-progress.ts';
import type { Write } from './messages.ts';
import { type Outcome, say } from './outcome.ts';
import type { Fetched } from './response.ts';
import { moveText, plural } from './wording.ts';

export const moveWrite = (move: PlannedMove): Write => ({
  what: `move ${moveText(move)}`,
  send: (client) => client.move(move.service, move.index, move.to).then(() => 'started'),
  move,
});

/** The objects that show the progress of a move. */
interface Replicas {
  readonly services: ReadonlyMap<string, Service>;
  readonly assignments: ReadonlyMap<string, Assignment>;
  assignmentsOfService(service: string): readonly Assignment[];
}

type Phase =
  | { readonly kind: 'idle' }
  /** The request for a move is in flight. */
  | { readonly kind: 'sending' }
  /** The request for the next plan is in flight. */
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

  /** Sends the first move of a fresh plan, or ends the rebalance (B1). */
  onPlan(response: Fetched<readonly PlannedMove[]>): Outcome | undefined {
    if (this.#phase.kind !== 'planning' || response === undefined) return undefined;
    if ('error' in response) {
      this.stop();
      return say(`the rebalance stopped: ${response.error}`, 'bad');
    }
    const [move] = response.value;
    if (move !== undefined) {
      this.#phase = { kind: 'sending' };
      return { kind: 'do', effects: [{ kind: 'write', write: moveWrite(move) }] };
    }
    this.stop();
    return say(`nodes are balanced: ${plural(this.#done, 'replica')} moved`, 'good');
  }

  /** Requests the next plan once the old replica is gone, and stops if the replacement fails (B2). */
  onChange(world: Replicas): Outcome | undefined {
    if (this.#phase.kind !== 'moving') return undefined;
    const { move, hasReplacement } = this.#phase;
    const replacement = world.assignmentsOfService(move.service).find((one) => isReplacement(move, one));
    const assignments = [...world.assignments.values()];
    const hasBegun = move.app === undefined ? replacement !== undefined : hasAppMoveBegun(move, assignments);
    if (!hasBegun && !hasReplacement) return undefined; // the watch lags behind the response
    try {
      if (move.app === undefined) assertReplacement(move, replacement);
      else if (!hasAppMoved(move, [...world.services.values()], assignments)) {
        this.#phase = { ...this.#phase, hasReplacement: true };
        return undefined;
      }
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

  /** The progress, for the title line. Undefined while idle. */
  get note(): string | undefined {
    if (!this.isRunning) return undefined;
    const moving = this.#phase.kind === 'moving' ? `, ${moveText(this.#phase.move)}` : '';
    return `rebalance: ${this.#done} moved${moving}`;
  }
}
