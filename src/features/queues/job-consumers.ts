// Feeds jobs from their queues. The leader only detects that a job has capacity and a ready message; apply chooses the messages.
// A job has one command in flight. After a failed one, the job waits for the next tick.

import { isOrionError, OrionError, passingCodes } from '../../lib/errors.ts';
import { hasCapacityForMessage, queuesOf } from '../../model/jobs/triggers.ts';
import type { ControlOptions } from '../../server/control/control.ts';
import type { Controller } from '../../server/control/leader-loop.ts';

type Options = Pick<ControlOptions, 'view' | 'propose' | 'soon' | 'onError'>;

export class QueueConsumers implements Controller {
  readonly #options: Options;
  /** Names of jobs. */
  readonly #inFlight = new Set<string>();
  readonly #failed = new Set<string>();
  #term: number | undefined;
  #isAwake = false;

  constructor(options: Options) {
    this.#options = options;
  }

  start(term: number): void {
    this.#term = term;
    this.#wake();
  }

  stop(): void {
    this.#term = undefined;
  }

  onChanges(): void {
    this.#wake();
  }

  tick(): void {
    if (this.#failed.size === 0) return;
    this.#failed.clear();
    this.#wake();
  }

  #wake(): void {
    if (this.#isAwake || this.#term === undefined) return;
    this.#isAwake = true;
    this.#options.soon(() => {
      this.#isAwake = false;
      if (this.#term !== undefined) this.#feedAll(this.#term);
    });
  }

  #feedAll(term: number): void {
    const { view } = this.#options;
    for (const job of view.table('job').values()) {
      const { name } = job.metadata;
      if (this.#inFlight.has(name) || this.#failed.has(name) || !hasCapacityForMessage(job)) continue;
      if (queuesOf(job).some((queue) => view.queues.counts(queue).ready > 0)) void this.#feed(term, name);
    }
  }

  async #feed(term: number, job: string): Promise<void> {
    this.#inFlight.add(job);
    try {
      const { result } = await this.#options.propose(term, { kind: 'job.consume', fence: { term }, job });
      if (result.kind === 'refused') throw new OrionError(result.code, result.message);
    } catch (error) {
      this.#failed.add(job);
      if (!isOrionError(error, 'STALE', ...passingCodes)) this.#options.onError(error);
    }
    this.#inFlight.delete(job);
    this.#wake();
  }
}
