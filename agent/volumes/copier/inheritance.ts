// Turns the index of a copy into the index of the volume that it becomes.
//
// It keeps the hashes, and takes the stamps from the files. So the new owner reads only what its services write, and can tell their
// writes from damage that the copy had (scrub.ts).
//
// The services wait only for a small index. A large one gets its stamps while they run: the index has the time of the promotion, so
// a later stamp proves nothing (S1 of scan.ts), and only differences with an earlier one are damage.

import { type Entry, isBelow, parentOf } from './entry.ts';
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

/** `promotedMs`: since when services may have written. Absent: none has started. */
export async function inheritIndex(
  {
    data,
    from,
    to,
    promotedMs,
  }: Readonly<Record<'data' | 'from' | 'to', string>> & { readonly promotedMs?: number },
  work: Work,
): Promise<Inherited> {
  const outset = { timeMs: promotedMs ?? Date.now(), mapped: new Set<bigint>() };
  const writes = new LaterWrites(promotedMs);
  const damaged: Entry[] = [];
  const note = (entry: Entry): void =>
    void (damaged.length < copierLimits.damagedFilesMax && damaged.push(entry));
  const received = new IndexReader(from);
  const summary = await writeIndex(to, work, (add) => {
    const addBefore = async (path: string | undefined): Promise<void> => {
      for (let known = received.takeBefore(path); known !== undefined; known = received.takeBefore(path)) {
        add(unstamped(known));
        if (!writes.mayHaveRemoved(known.path)) note(unstamped(known));
        if (work.isDue) await work.yield();
      }
    };
    return Tree.with(data, async (tree) => {
      for (const entry of tree.walk(new Set(), work)) {
        if ((received.peek()?.path ?? entry.path) < entry.path) await addBefore(entry.path);
        const known = received.take(entry.path);
        const isLater = writes.visit(entry, known);
        if (known === undefined) continue;
        const isAlike =
          known.kind === entry.kind && known.size === entry.size && known.target === entry.target;
        add(
          isAlike && !isLater
            ? { ...entry, attributes: known.attributes, hashes: known.hashes }
            : unstamped(known),
        );
        if (!isAlike && !isLater) note(entry);
        if (work.isDue) await work.yield();
      }
      return addBefore(undefined);
    });
  }).finally(() => received.close());
  return { index: { ...summary, file: to, outset }, damaged };
}

/** Tells from the stamps of a walk what services may have changed since the promotion. */
class LaterWrites {
  readonly #sinceNs: bigint | undefined;
  /** The directories whose names may have changed, and the entries that have replaced one. */
  readonly #changed = new Set<string>();
  /** A directory that may be another one than in the copy. A rename changes its stamp and that of its parent, but not those of its files. */
  #renamed: string | undefined;

  constructor(promotedMs: number | undefined) {
    this.#sinceNs =
      promotedMs === undefined ? undefined : BigInt(promotedMs - copierLimits.tickMs) * 1_000_000n;
  }

  visit({ path, kind, ctimeNs, mtimeUs }: Entry, known: Entry | undefined): boolean {
    if (this.#sinceNs === undefined) return false;
    if (kind === 'link' || (this.#renamed !== undefined && isBelow(path, this.#renamed))) return true;
    if (ctimeNs < this.#sinceNs) return false;
    if (known?.kind !== 'directory') return true;
    // The promotion itself may have renamed the root.
    if (path === '' && mtimeUs === known.mtimeUs) return true;
    if (path !== '' && this.#changed.has(parentOf(path))) this.#renamed = path;
    this.#changed.add(path);
    return true;
  }

  mayHaveRemoved(path: string): boolean {
    return path !== '' && (this.#changed.has(parentOf(path)) || this.mayHaveRemoved(parentOf(path)));
  }
}
