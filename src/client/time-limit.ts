// Runs an operation with a timeout.
//
// Why not `AbortSignal.any([stop, AbortSignal.timeout(ms)])`: on Node 20 the second signal can be garbage-collected together with
// its timer, and the caller then waits forever.

/** Calls `act` with a signal that aborts with `stop`, or with a `TimeoutError` after `ms` milliseconds. */
export async function withinMs<T>(
  ms: number,
  act: (signal: AbortSignal) => Promise<T>,
  stop?: AbortSignal,
): Promise<T> {
  const limit = new AbortController();
  const timer = setTimeout(() => limit.abort(new DOMException('no answer in time', 'TimeoutError')), ms);
  const end = (): void => limit.abort(stop?.reason);
  stop?.addEventListener('abort', end);
  if (stop?.aborted === true) end();
  try {
    return await act(limit.signal);
  } finally {
    clearTimeout(timer);
    stop?.removeEventListener('abort', end);
  }
}
