// Lets only so many calls run at once. The others wait in order.

export function limitConcurrency(runningMax: number): <T>(work: () => Promise<T>) => Promise<T> {
  const waiting: (() => void)[] = [];
  let admitted = 0;
  return async (work) => {
    admitted += 1;
    if (admitted > runningMax) await new Promise<void>((resolve) => void waiting.push(resolve));
    try {
      return await work();
    } finally {
      admitted -= 1;
      waiting.shift()?.();
    }
  };
}
