// Ends the visibility timeouts and delays of messages.
//
// T1. Timers run on the monotonic clock, from the tick at which this peer first sees them. So a timer never ends early, and a jump
//     of the wall clock has no effect.
// T2. Followers keep time too, so a new leader continues the timers. A restarted peer starts them again.

import { present } from '../../lib/assert.ts';
import { type MessageRow, type QueueStep, timerOf } from '../../model/jobs/queue-records.ts';
import type { ControlOptions } from '../../server/control/control.ts';
import { LeaderLoop } from '../../server/control/leader-loop.ts';
import { queueLimits } from './limits.ts';

type Options = Pick<ControlOptions, 'view' | 'propose' | 'nowMs' | 'onError'>;

export class QueueTimers extends LeaderLoop {
  readonly #options: Options;
  /** A new timer comes with a new row. */
  readonly #deadlinesMs = new WeakMap<MessageRow, number>();
  #due: readonly QueueStep[] = [];
  /** Nothing is due before this time, unless the state has moved past this index. */
  #quiet = { untilMs: 0, index: 0 };

  constructor(options: Options) {
    super(options.onError);
    this.#options = options;
  }

  override tick(): void {
    const nowMs = this.#options.nowMs();
    if (nowMs < this.#quiet.untilMs && this.#options.view.appliedIndex === this.#quiet.index) return;
    this.#scan(nowMs); // T2
    super.tick();
  }

  protected override next(term: number): (() => Promise<unknown>) | undefined {
    if (this.#due.length === 0) return undefined;
    return () => this.#options.propose(term, { kind: 'queue.batch', steps: this.#due });
  }

  #scan(nowMs: number): void {
    const { queues, appliedIndex } = this.#options.view;
    const due: QueueStep[] = [];
    let untilMs = Number.POSITIVE_INFINITY;
    for (const row of queues.timed()) {
      const { index, seconds } = present(timerOf(row), 'a timed message has a timer');
      let deadlineMs = this.#deadlinesMs.get(row);
      if (deadlineMs === undefined) {
        deadlineMs = nowMs + seconds * 1_000; // T1
        this.#deadlinesMs.set(row, deadlineMs);
      }
      untilMs = Math.min(untilMs, deadlineMs);
      if (deadlineMs <= nowMs && due.length < queueLimits.batchMessagesMax) {
        due.push({ kind: 'expire', queue: row.queue, id: row.id, started: index });
      }
    }
    this.#due = due;
    this.#quiet = { untilMs, index: appliedIndex };
  }
}
