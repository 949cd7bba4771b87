// The clock as a port: each part gets its clock from outside, so that tests and simulations control the time.
// `monotonicMs` drives every time-out; `wallMs` is stamped into commands and shown to people.

import { performance } from 'node:perf_hooks';

export interface Clock {
  /** Milliseconds since some fixed moment; never goes back, whatever happens to the wall clock. */
  monotonicMs(): number;
  /** Milliseconds since 1970 (UTC). May jump either way. */
  wallMs(): number;
  /**
   * Calls `callback` once after `delayMs`, and returns a function that cancels it. `periodic` lets the clock shift a repeating
   * call by up to half the delay, so that such calls share wake-ups, which cost an idle peer more than the work does.
   */
  after(delayMs: number, callback: () => void, pace?: 'periodic'): () => void;
  /** Calls `callback` once pending input has been processed, so that a burst becomes one batch. */
  soon(callback: () => void): void;
}

/** From `nowMs` to the multiple of `periodMs` that is nearest to one period later. */
export const alignedDelayMs = (periodMs: number, nowMs: number): number =>
  Math.round(nowMs / periodMs + 1) * periodMs - nowMs;

export const systemClock: Clock = {
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
  after: (delayMs, callback, pace) => {
    // By the wall clock, so that the pings of different peers arrive together, too.
    const timer = setTimeout(callback, pace === 'periodic' ? alignedDelayMs(delayMs, Date.now()) : delayMs);
    return () => clearTimeout(timer);
  },
  soon: (callback) => void setImmediate(callback),
};

/** The system clock, with timers that do not keep the process alive. */
export const unrefClock: Pick<Clock, 'after'> = {
  after: (delayMs, callback) => {
    const timer = setTimeout(callback, delayMs).unref();
    return () => clearTimeout(timer);
  },
};
