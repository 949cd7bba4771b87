// Repeats one request at a fixed rate, without waiting for responses, and measures failures and latency.

import type { Clock } from '../../../../lib/clock.ts';
import { messageOf } from '../../../../lib/errors.ts';

const periodMs = 100;

export interface ProbeResult {
  readonly sent: number;
  readonly failed: number;
  /** The longest time without a success while requests were waiting or failing. */
  readonly outageMs: number;
  readonly slowestMs: number;
  readonly firstError: string | undefined;
}

/** The returned function stops the probe, and waits for the requests in flight. */
export function startProbe(clock: Clock, request: () => Promise<unknown>): () => Promise<ProbeResult> {
  const requests: Promise<void>[] = [];
  const errors: string[] = [];
  let slowestMs = 0;
  let outageMs = 0;
  let unservedSinceMs: number | undefined;
  let cancel: () => void;

  const send = async (): Promise<void> => {
    const beginMs = clock.monotonicMs();
    unservedSinceMs ??= beginMs;
    const error = await request().then(() => undefined, messageOf);
    const endMs = clock.monotonicMs();
    slowestMs = Math.max(slowestMs, endMs - beginMs);
    outageMs = Math.max(outageMs, endMs - (unservedSinceMs ?? endMs));
    if (error === undefined) unservedSinceMs = undefined;
    else errors.push(error);
  };
  const tick = (): void => {
    requests.push(send());
    cancel = clock.after(periodMs, tick);
  };
  tick();

  return async () => {
    cancel();
    await Promise.all(requests);
    return {
      sent: requests.length,
      failed: errors.length,
      outageMs: Math.round(outageMs),
      slowestMs: Math.round(slowestMs),
      firstError: errors[0],
    };
  };
}
