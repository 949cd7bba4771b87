// Consumers that wait for a message on this peer.
//
// P1. Waiting writes nothing. The peer wakes one consumer for each ready message in its own state, the longest waiting first.
// P2. The log decides between peers that saw the same message. The consumer that lost waits again.
// P3. "No message" is linearizable: a partitioned peer returns an error instead.
// P4. A message whose consumer has disconnected meanwhile returns at once, and keeps its retries.

import type { Clock } from '../../lib/clock.ts';
import { randomId } from '../../lib/hash.ts';
import type { MessageRow } from '../../model/jobs/queue-records.ts';
import type { ControlPlane } from '../../server/peer/control-plane.ts';
import type { View } from '../../server/state/view.ts';
import type { Batcher } from './batcher.ts';

interface Poll {
  readonly queue: string;
  readonly hideSeconds: number;
  readonly waitMs: number;
  /** Ends the wait. */
  readonly signal: AbortSignal;
}

/** The consumers of one queue. */
interface Line {
  /** Each function ends the wait of a consumer. */
  readonly waiting: Set<(hasTurn: boolean) => void>;
  /** Consumers that were woken, and have not finished their take. */
  taking: number;
  /** Requests that use this line. */
  polls: number;
}

export class LongPolls {
  readonly #controlPlane: Omit<ControlPlane, 'view'>;
  readonly #view: View;
  readonly #batcher: Batcher;
  readonly #clock: Clock;
  readonly #lines = new Map<string, Line>();
  #subscriptions: readonly (() => void)[] = [];

  constructor(controlPlane: Omit<ControlPlane, 'view'>, view: View, batcher: Batcher, clock: Clock) {
    this.#controlPlane = controlPlane;
    this.#view = view;
    this.#batcher = batcher;
    this.#clock = clock;
  }

  /** The message that is now hidden for this consumer; undefined if none came in time. Throws as reads and writes do. */
  async next(poll: Poll): Promise<MessageRow | undefined> {
    const { queue, signal } = poll;
    const deadlineMs = this.#clock.monotonicMs() + poll.waitMs;
    const line = this.#join(queue);
    try {
      while (await this.#turn(line, poll, deadlineMs)) {
        const row = await this.#take(poll).finally(() => {
          line.taking -= 1;
          this.#wake(line, queue);
        });
        if (row !== undefined) return row; // P2
      }
      if (signal.aborted) return undefined;
      await this.#controlPlane.readBarrier(); // P3
      return this.#ready(queue) > 0 ? await this.#take(poll) : undefined;
    } finally {
      this.#leave(line, queue);
    }
  }

  /** True when a message is ready for this consumer, false when its wait is over. */
  async #turn(line: Line, { queue, signal }: Poll, deadlineMs: number): Promise<boolean> {
    const leftMs = deadlineMs - this.#clock.monotonicMs();
    if (leftMs <= 0 || signal.aborted) return false;
    return new Promise((resolve) => {
      const end = (hasTurn: boolean): void => {
        cancelTimer();
        signal.removeEventListener('abort', giveUp);
        line.waiting.delete(end);
        resolve(hasTurn);
      };
      const giveUp = (): void => end(false);
      const cancelTimer = this.#clock.after(leftMs, giveUp);
      signal.addEventListener('abort', giveUp);
      line.waiting.add(end);
      this.#wake(line, queue);
    });
  }

  /** Wakes one consumer for each ready message, the longest waiting first (P1). */
  #wake(line: Line, queue: string): void {
    for (const end of line.waiting) {
      if (line.taking >= this.#ready(queue)) return;
      line.taking += 1;
      end(true);
    }
  }

  async #take({ queue, hideSeconds, signal }: Poll): Promise<MessageRow | undefined> {
    const view = this.#view;
    const receipt = randomId();
    const { index } = await this.#batcher.submit({ kind: 'take', queue, receipt, hideSeconds });
    if (view.appliedIndex < index) await this.#controlPlane.readBarrier();
    const row = view.queues.delivered(receipt);
    if (row === undefined || !signal.aborted) return row;
    await this.#batcher.submit({ kind: 'untake', queue, id: row.id, receipt }); // P4
    return undefined;
  }

  #ready(queue: string): number {
    return this.#view.queues.messages(queue, 'ready').length;
  }

  #join(queue: string): Line {
    if (this.#lines.size === 0) {
      const wakeAll = (): void => this.#lines.forEach((line, name) => this.#wake(line, name));
      this.#subscriptions = [this.#controlPlane.onChanges(wakeAll), this.#controlPlane.onReset(wakeAll)];
    }
    const line = this.#lines.get(queue) ?? { waiting: new Set(), taking: 0, polls: 0 };
    this.#lines.set(queue, line);
    line.polls += 1;
    return line;
  }

  #leave(line: Line, queue: string): void {
    line.polls -= 1;
    if (line.polls === 0) this.#lines.delete(queue);
    if (this.#lines.size === 0) for (const unsubscribe of this.#subscriptions) unsubscribe();
  }
}
