// A file through which the agent can hear from a child process without its event loop.

import { randomUUID } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Passes a new file without a name to `start`, and returns both. It closes the file if `start` throws. */
export function withMemoryFile<Started>(start: (file: number) => Started): [number, Started] {
  const path = join(fs.existsSync('/dev/shm') ? '/dev/shm' : tmpdir(), `orion-${randomUUID()}`);
  const file = fs.openSync(path, 'wx+', 0o600);
  try {
    fs.unlinkSync(path);
    return [file, start(file)];
  } catch (error) {
    fs.closeSync(file);
    throw error;
  }
}

const sleeper = new Int32Array(new SharedArrayBuffer(4));

/** Blocks the thread between two looks at such a file, for longer the older the request is. */
export const pause = (ageMs: number): void => void Atomics.wait(sleeper, 0, 0, 0.02 + ageMs / 20);
