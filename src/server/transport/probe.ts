// Detects whether a process that closed its connections is dead, by connecting to its address.
// Owns: the attempts. Does not own: the consequences of a death.
// P1. Only a refused connection proves a death; a timeout, an unreachable host or an accepted connection
//     prove nothing. If the host has several addresses, all that this machine has a route to must refuse.
// P2. There are a few attempts with short pauses, because a dying process may close its listener last.

import type { LookupFunction } from 'node:net';
import type { Clock } from '../../lib/clock.ts';
import type { RaftEndpoint } from '../../lib/endpoint.ts';
import { openSocket } from '../../platform/net/peer-sockets.ts';
import { transportLimits } from './limits.ts';

/** Calls `onDead` at most once, soon or never. Returns a function that cancels the probe. */
export function probe(options: {
  readonly endpoint: RaftEndpoint;
  readonly clock: Clock;
  readonly lookup: LookupFunction;
  readonly onDead: () => void;
}): () => void {
  const { endpoint, clock, lookup, onDead } = options;
  let cancel: (() => void) | undefined;
  const attempt = (triesLeft: number): void => {
    const socket = openSocket(endpoint, lookup);
    const settle = (refused: boolean): void => {
      cancel?.();
      if (refused) onDead();
      else if (triesLeft > 1)
        cancel = clock.after(transportLimits.probePauseMs, () => attempt(triesLeft - 1));
    };
    const cancelTimer = clock.after(transportLimits.probeMs, () => settle(false));
    cancel = () => {
      cancelTimer();
      socket.removeAllListeners();
      socket.on('error', () => undefined); // of no interest any more, but not unhandled
      socket.destroy();
    };
    socket.once('connect', () => settle(false));
    socket.once('error', (error: NodeJS.ErrnoException) => settle(isRefusal(error)));
  };
  attempt(transportLimits.probesMax);
  return () => cancel?.();
}

/** Error codes of addresses without a route from here, such as `::1` without IPv6. */
const unroutable = new Set<string | undefined>(['EADDRNOTAVAIL', 'EAFNOSUPPORT', 'ENETUNREACH']);

function isRefusal(error: NodeJS.ErrnoException): boolean {
  const errors =
    error instanceof AggregateError ? (error.errors as readonly NodeJS.ErrnoException[]) : [error];
  const reached = errors.filter(({ code }) => !unroutable.has(code));
  return reached.length > 0 && reached.every(({ code }) => code === 'ECONNREFUSED');
}
