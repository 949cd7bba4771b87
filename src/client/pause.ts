// A wait between two tries.

/** Resolves early if `stop` aborts. */
export const pause = (ms: number, stop?: AbortSignal): Promise<void> =>
  new Promise((resolve) => {
    const settle = (): void => {
      clearTimeout(timer);
      stop?.removeEventListener('abort', settle);
      resolve();
    };
    const timer = setTimeout(settle, ms);
    stop?.addEventListener('abort', settle);
    if (stop?.aborted === true) settle();
  });
