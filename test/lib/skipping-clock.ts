// A clock that skips each wait: when the event loop turns, it jumps to the end of that wait.

import { FakeClock } from './fake-clock.ts';

export class SkippingClock extends FakeClock {
  override after(delayMs: number, callback: () => void): () => void {
    const dueMs = this.monotonicMs() + delayMs;
    const cancel = super.after(delayMs, callback);
    const skip = setImmediate(() => this.advance(Math.max(0, dueMs - this.monotonicMs())));
    return () => {
      cancel();
      clearImmediate(skip);
    };
  }
}
