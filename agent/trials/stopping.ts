// Stops an isolated service as a replica is stopped: with its signal and its grace period.

import { until } from '../../src/lib/until.ts';
import { readOr } from '../../src/platform/process/proc-files.ts';
import type { Isolated } from '../runtimes/runtime.ts';
import type { CheckOptions } from './check.ts';

/** Returns a problem if it was still stopping when its time was over. A program that ignores its signal is always killed. */
export async function stopCleanly(
  isolated: Isolated,
  { assigned, clock, signal }: Pick<CheckOptions, 'assigned' | 'clock' | 'signal'>,
): Promise<string | undefined> {
  const {
    service,
    workload: { stop },
  } = assigned;
  const sent = await isolated.askToStop?.();
  if (sent === undefined) return undefined;
  const timeoutMs = stop.graceSeconds * 1_000;
  const end = await until(() => isolated.endOf(), { clock, signal, timeoutMs, everyMs: 200 });
  return end === undefined && stop.graceSeconds > 0 && handlesSignal(isolated.pid, sent)
    ? `the running version of ${service} did not stop within ${stop.graceSeconds} s (raise \`stop.graceSeconds\`, or \`stop_grace_period\` in Compose)`
    : undefined;
}

/** Whether the process has a handler for the signal, or blocks it to wait for it. */
const handlesSignal = (pid: number, signal: number): boolean =>
  [...readOr(`/proc/${pid}/status`).matchAll(/^Sig(?:Cgt|Blk):\s+(\w+)$/gm)].some(
    ([, mask]) => ((BigInt(`0x${mask}`) >> BigInt(signal - 1)) & 1n) === 1n,
  );
