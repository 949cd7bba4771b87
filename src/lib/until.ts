// Waiting on a clock: for a delay, or until a condition holds. Code that also runs in a browser has no system clock, and uses
// src/client/pause.ts.

import { type Clock, systemClock } from './clock.ts';

interface SleepOptions {
  /** Default: the system clock, whose timers keep the process alive. */
  readonly clock?: Pick<Clock, 'after'>;
  /** Ends the wait with an `AbortError` whose cause is the signal's reason, as it does in Node's own functions. */
  readonly signal?: AbortSignal | undefined;
}

interface UntilOptions extends SleepOptions {
  readonly clock?: Pick<Clock, 'after' | 'monotonicMs'>;
  /** The delay between two probes. The default, 50, suits a probe that needs no request and no subprocess. */
  readonly everyMs?: number;
  /** Default: no deadline. */
  readonly timeoutMs?: number;
}

const abortError = (cause: unknown): Error =>
  Object.assign(new Error('The operation was aborted', { cause }), { name: 'AbortError', code: 'ABORT_ERR' });

export function sleep(
  delayMs: number,
  { clock = systemClock, signal }: SleepOptions = {},
): Promise<undefined> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted === true) return reject(abortError(signal.reason));
    const onAbort = (): void => {
      cancel();
      reject(abortError(signal?.reason));
    };
    signal?.addEventListener('abort', onAbort, { once: true });
    const cancel = clock.after(delayMs, () => {
      signal?.removeEventListener('abort', onAbort);
      resolve(undefined);
    });
  });
}

/**
 * Resolves with the first result of `probe` that is neither `false` nor `undefined`, or with `undefined` on timeout. It probes at
 * once, and gives up only after a probe that ends at or after the deadline. Neither the deadline nor the signal interrupts a probe.
 */
export async function until<Result>(
  probe: () => Result | false | undefined | Promise<Result | false | undefined>,
  { clock = systemClock, signal, everyMs = 50, timeoutMs = Infinity }: UntilOptions = {},
): Promise<Result | undefined> {
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  for (;;) {
    const result = await probe();
    if (result !== false && result !== undefined) return result;
    if (clock.monotonicMs() >= deadlineMs) return undefined;
    await sleep(everyMs, { clock, signal });
  }
}
