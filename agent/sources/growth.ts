// Detects progress of a download or build from the sizes of the files that it writes.

import { statSync } from 'node:fs';

const pollMs = 500;

/** Calls `onGrowth` whenever one of `files` has changed its size, until the returned function is called. */
export function watchGrowth(files: readonly string[], onGrowth: () => void): () => void {
  const sizes = (): string => files.map(sizeOf).join();
  let last = sizes();
  const timer = setInterval(() => {
    const now = sizes();
    if (now !== last) onGrowth();
    last = now;
  }, pollMs);
  return () => clearInterval(timer);
}

function sizeOf(file: string): number {
  try {
    return statSync(file).size;
  } catch {
    return 0;
  }
}
