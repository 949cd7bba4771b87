// Waits on the agent's clock, so that the tests of trials need no real time.

import { EventEmitter, once } from 'node:events';
import type { Clock } from '../../src/lib/clock.ts';

/** Rejects with an `AbortError` as soon as `signal` aborts. */
export async function sleep(clock: Clock, delayMs: number, signal: AbortSignal): Promise<void> {
  const timer = new EventEmitter();
  const cancel = clock.after(delayMs, () => timer.emit('due'));
  await once(timer, 'due', { signal }).finally(cancel);
}
