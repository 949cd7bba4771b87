// Time limits for restic, which retries an unreachable target for up to 15 minutes.

/** For opening a repository, and listing its snapshots. */
export const openMs = 25_000;

/** A signal that follows `outer`, and aborts with `message` after `ms` unless it is extended. */
export function deadlineOf(
  outer: AbortSignal,
  ms: number,
  message: string,
): { readonly signal: AbortSignal; extend(): void; end(): void } {
  const own = new AbortController();
  const timer = setTimeout(() => own.abort(new Error(message)), ms);
  return {
    signal: AbortSignal.any([outer, own.signal]),
    extend: () => void timer.refresh(),
    end: () => clearTimeout(timer),
  };
}

export async function within<Result>(
  outer: AbortSignal,
  ms: number,
  message: string,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const deadline = deadlineOf(outer, ms, message);
  try {
    return await work(deadline.signal);
  } finally {
    deadline.end();
  }
}
