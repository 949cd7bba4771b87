// Collects the queue steps of this peer's clients into few log entries: each entry costs a synced write on every peer.
//
// B1. One batch is in flight. Steps that arrive meanwhile go into the next one, in their order.
// B2. A lone client never waits. With concurrent clients, the batcher pauses after each batch unless the next one is full.
// B3. A step ends within `limits.requestMs`. If the queue of steps is full or no time is left to commit, it is BUSY and was not
//     applied.

import { assert, present } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import { OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { sleep } from '../../lib/until.ts';
import type { QueueStep, StepOutcome } from '../../model/jobs/queue-records.ts';
import { accepted } from '../../server/api/context.ts';
import type { ControlPlane } from '../../server/peer/control-plane.ts';
import { queueLimits } from './limits.ts';

interface AppliedStep {
  readonly outcome: StepOutcome;
  /** Log index of its batch. */
  readonly index: number;
}

interface Waiting {
  readonly step: QueueStep;
  readonly bytes: number;
  readonly deadlineMs: number;
  readonly resolve: (applied: AppliedStep) => void;
  readonly reject: (error: unknown) => void;
}

export class Batcher {
  readonly #controlPlane: Pick<ControlPlane, 'propose'>;
  readonly #clock: Clock;
  readonly #waiting = new Set<Waiting>();
  #waitingBytes = 0;
  #isActive = false;

  constructor(controlPlane: Pick<ControlPlane, 'propose'>, clock: Clock) {
    this.#controlPlane = controlPlane;
    this.#clock = clock;
  }

  /** Throws as `ControlPlane.propose` does. */
  submit(step: QueueStep): Promise<AppliedStep> {
    const messages = step.kind === 'push' ? step.messages : [];
    const bytes = messages.reduce((sum, { json }) => sum + Buffer.byteLength(json), 0);
    const hasRoom =
      this.#waiting.size < queueLimits.waitingStepsMax &&
      this.#waitingBytes + bytes <= queueLimits.waitingBytesMax;
    if (!hasRoom) return Promise.reject(busy()); // B3
    return new Promise((resolve, reject) => {
      const deadlineMs = this.#clock.monotonicMs() + limits.requestMs;
      this.#waiting.add({ step, bytes, deadlineMs, resolve, reject });
      this.#waitingBytes += bytes;
      if (this.#isActive) return;
      this.#isActive = true;
      this.#clock.soon(() => void this.#drain());
    });
  }

  async #drain(): Promise<void> {
    for (let batch = this.#takeBatch(); batch.length > 0; batch = this.#takeBatch()) {
      const hasBacklog = this.#waiting.size > 0;
      await this.#commit(batch); // B1
      if (!hasBacklog && batch.length + this.#waiting.size > 1) {
        await sleep(queueLimits.batchMs, { clock: this.#clock }); // B2
      }
    }
    this.#isActive = false;
  }

  #takeBatch(): readonly Waiting[] {
    const batch: Waiting[] = [];
    let messages = 0;
    let bytes = 0;
    for (const waiting of this.#waiting) {
      if (waiting.deadlineMs - this.#clock.monotonicMs() < limits.commitReserveMs) {
        waiting.reject(busy()); // B3
      } else {
        messages += waiting.step.kind === 'push' ? waiting.step.messages.length : 1;
        bytes += waiting.bytes;
        const isFull = messages > queueLimits.batchMessagesMax || bytes > queueLimits.batchBytesMax;
        if (isFull && batch.length > 0) break;
        batch.push(waiting);
      }
      this.#waiting.delete(waiting);
      this.#waitingBytes -= waiting.bytes;
    }
    return batch;
  }

  async #commit(batch: readonly Waiting[]): Promise<void> {
    const withinMs = present(batch[0], 'a batch has a step').deadlineMs - this.#clock.monotonicMs();
    const steps = batch.map(({ step }) => step);
    try {
      const { index, result } = await this.#controlPlane.propose(
        { kind: 'queue.batch', steps },
        undefined,
        withinMs,
      );
      const done = accepted(result);
      assert(done.kind === 'done', 'a batch answers with outcomes');
      for (const [at, { resolve }] of batch.entries()) {
        resolve({ index, outcome: present(done.outcomes?.[at], 'each step has an outcome') });
      }
    } catch (error) {
      for (const { reject } of batch) reject(error);
    }
  }
}

const busy = (): OrionError => new OrionError('BUSY', 'Too many writes to queues wait for their commit.');
