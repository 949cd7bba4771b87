// Reads the lock of an agent's directory. It is parsed by hand, because `orion agent stop` must not load a schema library during a
// shutdown.

import { readFileSync } from 'node:fs';
import type { ProcessIdentity } from '../src/protocol/agent/agent-directory.ts';

/** The process that holds the lock at `path`. Undefined if the file is missing or malformed, which counts as unlocked. */
export function readLock(path: string): ProcessIdentity | undefined {
  try {
    const { pid, startTime, bootId } = JSON.parse(readFileSync(path, 'utf8')) as Record<string, unknown>;
    const isPid = typeof pid === 'number' && Number.isSafeInteger(pid) && pid >= 1;
    if (!isPid || typeof startTime !== 'string' || typeof bootId !== 'string') return undefined;
    return { pid, startTime, bootId };
  } catch {
    return undefined;
  }
}
