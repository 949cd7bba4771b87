// Frees the buffers of a transfer early. V8 counts them as old memory, so every few megabytes would otherwise start a collection of
// the whole heap, which took most of the time of a transfer. A collection of the young objects takes under a millisecond.

import { MiB } from '../../lib/limits.ts';

const stepBytes = MiB;

let uncollectedBytes = 0;
let collect: NodeJS.GCFunction | undefined;

/** Call it for each buffer that passes through this process. */
export function countGarbage(bytes: number): void {
  uncollectedBytes += bytes;
  if (uncollectedBytes < stepBytes) return;
  uncollectedBytes = 0;
  collect ??= exposeCollector();
  collect({ type: 'minor' });
}

/** Most commands never get here, and need not load these modules. */
function exposeCollector(): NodeJS.GCFunction {
  const { setFlagsFromString } = process.getBuiltinModule('node:v8');
  setFlagsFromString('--expose-gc');
  const collector = process.getBuiltinModule('node:vm').runInNewContext('gc') as NodeJS.GCFunction;
  setFlagsFromString('--no-expose-gc');
  return collector;
}
