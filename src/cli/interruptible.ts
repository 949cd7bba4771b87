// Handles Ctrl-C while a command follows the cluster: the command stops cleanly, and the operation continues.

/** Runs `act` with a controller that Ctrl-C aborts for the reason `interrupted`. A second Ctrl-C ends the process. */
export async function interruptible<T>(
  act: (stop: AbortController) => Promise<T>,
  signals: readonly NodeJS.Signals[] = ['SIGINT'],
): Promise<T> {
  const stop = new AbortController();
  const onInterrupt = (): void => stop.abort('interrupted');
  for (const signal of signals) process.once(signal, onInterrupt);
  try {
    return await act(stop);
  } finally {
    for (const signal of signals) process.off(signal, onInterrupt);
  }
}
