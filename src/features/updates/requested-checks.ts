// Lets a check that a user has requested outlast the deadline of its route. The check goes on while the registries respond, and the
// client asks again with a continuation.

import type { Clock } from '../../lib/clock.ts';
import { updateLimits } from './limits.ts';
import type { Checked } from './schema.ts';

/** For a client that does not follow the continuation. */
const unfinished =
  'all images in time: the registries are slow, and `orion get updates` will show the result';

export class RequestedChecks {
  readonly #clock: Pick<Clock, 'after'>;
  readonly #newId: () => string;
  /** By continuation, the oldest first. */
  readonly #unfinished = new Map<string, Promise<Checked>>();

  constructor(clock: Pick<Clock, 'after'>, newId: () => string) {
    this.#clock = clock;
    this.#newId = newId;
  }

  /** Calls `begin` unless this peer knows the continuation. Resolves in time for the deadline of the route. */
  async respond(continuation: string | undefined, begin: () => Promise<Checked>): Promise<Checked> {
    const check = this.#unfinished.get(continuation ?? '') ?? begin();
    this.#unfinished.delete(continuation ?? '');
    const checked = await new Promise<Checked | undefined>((resolve, reject) => {
      const cancel = this.#clock.after(updateLimits.requestedCheckMs, () => resolve(undefined));
      void check.then(resolve, reject).finally(cancel);
    });
    if (checked !== undefined) return checked;
    const next = this.#newId();
    this.#unfinished.set(next, check);
    const [oldest = ''] = this.#unfinished.keys();
    if (this.#unfinished.size > updateLimits.unfinishedChecksMax) this.#unfinished.delete(oldest);
    return { items: [], problems: [unfinished], warnings: [], continuation: next };
  }
}
