// `orion dev --watch`: applies again what somebody edits.
//
// W1. It looks at the files now and then, instead of having the system watch them: no folder is too large for that, and files that come
//     over a network or from another system are seen, too. The more there is to look at, the longer it pauses.
// W2. It waits until nothing has changed for a moment, so that a program that writes many files is not applied in the middle.
// W3. A failure is told, and ends nothing: the next change may mend it.

import { relative } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

/** Between two looks, in milliseconds. */
const lookMs = 250;
/** A pause lasts this many times as long as the look before it, if that is longer. */
const restFactor = 20;
/** That one line names. */
const namesMax = 3;

/** Files on the disk, each with a text that is another one after each change. */
export type Versions = ReadonlyMap<string, string>;

export interface Redeploying {
  readonly versions: () => Promise<Versions>;
  /** As they were when they were applied last. */
  readonly applied: Versions;
  /** Applies them, and tells what comes of it; `changed` names the files. Never rejects. */
  readonly apply: (changed: string) => Promise<void>;
  readonly signal: AbortSignal;
}

/** Resolves once `signal` is aborted. */
export async function redeploy({ versions, applied, apply, signal }: Redeploying): Promise<void> {
  let known = applied;
  while (!signal.aborted) {
    const startMs = performance.now();
    let now = await versions();
    await pause(Math.max(lookMs, (performance.now() - startMs) * restFactor), signal);
    const changed = changedFiles(known, now);
    if (changed.length === 0) continue;
    for (;;) {
      const next = await versions();
      const isQuiet = changedFiles(now, next).length === 0;
      now = next;
      if (isQuiet || signal.aborted) break; // W2
      await pause(lookMs, signal);
    }
    const all = changedFiles(known, now);
    known = now;
    if (all.length > 0 && !signal.aborted) await apply(namesOf(all));
  }
}

const pause = (ms: number, signal: AbortSignal): Promise<void> =>
  sleep(ms, undefined, { signal }).catch(() => undefined);

/** New ones, changed ones, and such that are gone. */
function changedFiles(before: Versions, now: Versions): readonly string[] {
  const changed = [...now].filter(([file, version]) => before.get(file) !== version).map(([file]) => file);
  return [...changed, ...[...before.keys()].filter((file) => !now.has(file))];
}

function namesOf(files: readonly string[]): string {
  const names = files.slice(0, namesMax).map((file) => relative('.', file));
  return `${names.join(', ')}${files.length > namesMax ? ` and ${files.length - namesMax} more` : ''}`;
}
