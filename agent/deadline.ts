// Ends work that takes too long, or that its replica does not need any more.

const wantedPollMs = 100;

/** A signal that follows `outer`, and aborts with `problem` after `ms` unless it is extended. */
export function deadlineOf(
  outer: AbortSignal,
  ms: number,
  problem: string | Error,
): { readonly signal: AbortSignal; extend(): void; end(): void } {
  const own = new AbortController();
  const timer = setTimeout(() => own.abort(typeof problem === 'string' ? new Error(problem) : problem), ms);
  return {
    signal: AbortSignal.any([outer, own.signal]),
    extend: () => void timer.refresh(),
    end: () => clearTimeout(timer),
  };
}

export async function within<Result>(
  outer: AbortSignal,
  ms: number,
  problem: string | Error,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const deadline = deadlineOf(outer, ms, problem);
  try {
    return await work(deadline.signal);
  } finally {
    deadline.end();
  }
}

/** Aborts the signal of `work` soon after `isWanted` has become false. */
export async function whileWanted<Result>(
  isWanted: () => boolean,
  work: (unwanted: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const unwanted = new AbortController();
  const poll = setInterval(() => isWanted() || unwanted.abort(), wantedPollMs);
  try {
    return await work(unwanted.signal);
  } finally {
    clearInterval(poll);
  }
}
