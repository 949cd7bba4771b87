// Turns the index of a copy into the index of the volume that it becomes, before any service starts on it.
//
// It keeps the hashes, and takes the stamps from the files. So the new owner reads only what its services write, and can tell their
// writes from damage that the copy had (scrub.ts).

import type { Entry } from './entry.ts';
import { IndexReader, writeIndex } from './index-file.ts';
import { copierLimits } from './limits.ts';
import type { Index } from './scan.ts';
import { Tree } from './tree.ts';
import type { Work } from './work.ts';

export interface Inherited {
  readonly index: Index;
  /** The entries that are missing, or have another kind or size. */
  readonly damaged: readonly Entry[];
}

const unstamped = (entry: Entry): Entry => ({ ...entry, ctimeNs: -1n });

/** The services wait, so it stamps for at most `inheritMs`. The other files are read by the first copy. */
export async function inheritIndex(
  { data, from, to }: Readonly<Record<'data' | 'from' | 'to', string>>,
  work: Work,
): Promise<Inherited> {
  const outset = { timeMs: Date.now(), mapped: new Set<bigint>() };
  const untilMs = performance.now() + copierLimits.inheritMs;
  const damaged: Entry[] = [];
  const note = (entry: Entry): void =>
    void (damaged.length < copierLimits.damagedFilesMax && damaged.push(entry));
  const received = new IndexReader(from);
  const summary = await writeIndex(to, work, (add) => {
    const addBefore = async (path: string | undefined, areMissing: boolean): Promise<void> => {
      for (let known = received.takeBefore(path); known !== undefined; known = received.takeBefore(path)) {
        add(unstamped(known));
        if (areMissing) note(unstamped(known));
        if (work.isDue) await work.yield();
      }
    };
    return Tree.with(data, async (tree) => {
      for (const entry of tree.walk(new Set(), work)) {
        if (performance.now() > untilMs) return addBefore(undefined, false);
        if ((received.peek()?.path ?? entry.path) < entry.path) await addBefore(entry.path, true);
        const known = received.take(entry.path);
        if (known === undefined) continue;
        const isAlike =
          known.kind === entry.kind && known.size === entry.size && known.target === entry.target;
        add(isAlike ? { ...entry, attributes: known.attributes, hashes: known.hashes } : unstamped(known));
        if (!isAlike) note(entry);
        if (work.isDue) await work.yield();
      }
      return addBefore(undefined, true);
    });
  }).finally(() => received.close());
  return { index: { ...summary, file: to, outset }, damaged };
}
