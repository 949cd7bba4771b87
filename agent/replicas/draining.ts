// How long open requests may delay a replica's stop signal. The proxy counts them (K3 of src/proxy/loopback.ts).
//
// The signal comes after one second at the earliest, and a machine's shutdown waits 30 s at most. Requests that the predecessor of an
// upgraded proxy still serves do not count. Requests do not delay the stop of a replica that fails a health check, nor with
// `onIsolation: stop` during a shutdown or after the lease.

import type { Replica } from '../../src/protocol/agent/agent-directory.ts';

/** The machine waits for its shutdown meanwhile. */
const shutdownDrainSeconds = 30;

interface Circumstances {
  readonly drainSeconds: number;
  readonly isShuttingDown: boolean;
  readonly isLeaseOver: boolean;
}

export function drainLimitMs(
  { assigned, phase }: Replica,
  { drainSeconds, isShuttingDown, isLeaseOver }: Circumstances,
): number {
  // An unhealthy replica may never finish its requests.
  if (phase.kind === 'stopping' && phase.end !== undefined) return 0;
  // Its successor does not wait for it in these cases, and the two must not overlap.
  if (assigned.onIsolation === 'stop' && (isLeaseOver || isShuttingDown)) return 0;
  return 1_000 * (isShuttingDown ? Math.min(drainSeconds, shutdownDrainSeconds) : drainSeconds);
}
