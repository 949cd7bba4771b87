// Calls one after the other until it is stopped, and what went wrong with them.

export interface SteadyLoad {
  /** How many calls there were. */
  stop(): Promise<{ readonly count: number; readonly failures: readonly string[] }>;
}

export function steadyLoad(call: (number: number) => Promise<void>): SteadyLoad {
  const failures: string[] = [];
  const stop = new AbortController();
  const run = async (): Promise<number> => {
    let count = 0;
    for (; !stop.signal.aborted; count += 1) {
      try {
        await call(count);
      } catch (error) {
        failures.push(`${new Date().toISOString()} call ${count}: ${String(error)}`);
      }
    }
    return count;
  };
  const ended = run();
  return {
    stop: async () => {
      stop.abort();
      return { count: await ended, failures };
    },
  };
}
