// Marks the calls that find out whether a path is on a share, or that talk to a deputy. They must not be delegated themselves.

let depth = 0;

export const isDirect = (): boolean => depth > 0;

/** `work` is synchronous, and accesses no share. */
export function directly<Result>(work: () => Result): Result {
  depth += 1;
  try {
    return work();
  } finally {
    depth -= 1;
  }
}
