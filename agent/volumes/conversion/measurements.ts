// Runs slow measurements, such as `du`, in the background of a survey. A request waits briefly for the
// result. If that is not ready, the client repeats the request, and joins the same measurement.

import { unrefClock } from '../../../src/lib/clock.ts';
import { sleep } from '../../../src/lib/until.ts';

/** How long a request waits for a result. */
export const waitMs = 3_000;
/** A measurement ends when no request has asked for it for so long. */
const forgetMs = 15_000;

interface Measurement<Result> {
  readonly result: Promise<Result>;
  readonly expiry: NodeJS.Timeout;
}

export class Measurements<Result> {
  readonly #running = new Map<string, Measurement<Result>>();
  readonly #isKept: boolean;

  /** `isKept`: a result also serves the following requests. */
  constructor({ isKept }: { readonly isKept: boolean }) {
    this.#isKept = isKept;
  }

  /** Starts or joins the measurement `key`. Undefined if it is still running after `waitMs`. */
  async resultOf(
    key: string,
    measure: (signal: AbortSignal) => Promise<Result>,
  ): Promise<Result | undefined> {
    const { result, expiry } = this.#running.get(key) ?? this.#start(key, measure);
    expiry.refresh();
    const found = await Promise.race([result, sleep(waitMs, { clock: unrefClock })]);
    if (found !== undefined && !this.#isKept) {
      clearTimeout(expiry);
      this.#running.delete(key);
    }
    return found;
  }

  #start(key: string, measure: (signal: AbortSignal) => Promise<Result>): Measurement<Result> {
    const stop = new AbortController();
    const expire = (): void => {
      stop.abort();
      this.#running.delete(key);
    };
    const measurement = { result: measure(stop.signal), expiry: setTimeout(expire, forgetMs).unref() };
    this.#running.set(key, measurement);
    return measurement;
  }
}
