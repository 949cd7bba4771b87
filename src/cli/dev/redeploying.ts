// `orion dev --watch`: applies the manifest again when files change.
//
// W1. It polls instead of using file notifications, which works for directories of any size and on network
//     file systems. The interval grows with the time that a scan takes.
// W2. It waits until the files stop changing, so that a half-written set is not applied.
// W3. A failure is reported and watching continues, because the next change may fix it.

import { relative } from 'node:path';
import { pause } from '../../client/pause.ts';

const pollMs = 250;
/** The pause is at least this many times the duration of the previous scan. */
const restFactor = 20;
/** The most files that one message names. */
const namesMax = 3;

/** Maps each file to a string that changes whenever the file does. */
export type Versions = ReadonlyMap<string, string>;

export interface Redeploying {
  readonly versions: () => Promise<Versions>;
  /** The versions at the last apply. */
  readonly applied: Versions;
  /** Applies the manifest and reports the result; `changed` names the files. Never rejects. */
  readonly apply: (changed: string) => Promise<void>;
  readonly signal: AbortSignal;
}

/** Resolves once `signal` is aborted. */
export async function redeploy({ versions, applied, apply, signal }: Redeploying): Promise<void> {
  let known = applied;
  while (!signal.aborted) {
    const startMs = performance.now();
    let now = await versions();
    await pause(Math.max(pollMs, (performance.now() - startMs) * restFactor), signal);
    const changed = changedFiles(known, now);
    if (changed.length === 0) continue;
    for (;;) {
      const next = await versions();
      const isQuiet = changedFiles(now, next).length === 0;
      now = next;
      if (isQuiet || signal.aborted) break; // W2
      await pause(pollMs, signal);
    }
    const all = changedFiles(known, now);
    known = now;
    if (all.length > 0 && !signal.aborted) await apply(namesOf(all));
  }
}

/** Added, modified and deleted files. */
function changedFiles(before: Versions, now: Versions): readonly string[] {
  const changed = [...now].filter(([file, version]) => before.get(file) !== version).map(([file]) => file);
  return [...changed, ...[...before.keys()].filter((file) => !now.has(file))];
}

function namesOf(files: readonly string[]): string {
  const names = files.slice(0, namesMax).map((file) => relative('.', file));
  return `${names.join(', ')}${files.length > namesMax ? ` and ${files.length - namesMax} more` : ''}`;
}
