// Stops an isolated service as a replica is stopped: with its signal and its grace period.

import { setTimeout as sleep } from 'node:timers/promises';
import { readOr } from '../../src/platform/process/proc-files.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import type { Isolated } from '../runtimes/runtime.ts';

const pollMs = 200;

/** Returns a problem if it was still stopping when its time was over. A program that ignores its signal is always killed. */
export async function stopCleanly(
  isolated: Isolated,
  { service, workload: { stop } }: Assigned,
  signal: AbortSignal,
): Promise<string | undefined> {
  const sent = await isolated.askToStop?.();
  if (sent === undefined) return undefined;
  const endMs = performance.now() + stop.graceSeconds * 1_000;
  while ((await isolated.endOf()) === undefined) {
    if (performance.now() > endMs)
      return stop.graceSeconds > 0 && handlesSignal(isolated.pid, sent)
        ? `the running version of ${service} did not stop within ${stop.graceSeconds} s (raise \`stop.graceSeconds\`, or \`stop_grace_period\` in Compose)`
        : undefined;
    await sleep(pollMs, undefined, { signal });
  }
  return undefined;
}

/** Whether the process has a handler for the signal, or blocks it to wait for it. */
const handlesSignal = (pid: number, signal: number): boolean =>
  [...readOr(`/proc/${pid}/status`).matchAll(/^Sig(?:Cgt|Blk):\s+(\w+)$/gm)].some(
    ([, mask]) => ((BigInt(`0x${mask}`) >> BigInt(signal - 1)) & 1n) === 1n,
  );
