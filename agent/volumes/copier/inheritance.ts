// Turns the index of a copy into the index of the volume when that copy is promoted. sender.ts stores the
// result in its ledger.
//
// It keeps the hashes, and takes the stamps from the files. So the new owner reads only what its services
// write, and can tell their writes from damage that the copy had (scrub.ts).
//
// The services wait only for a small index. A large one gets its stamps while they run: the index has the
// time of the promotion, so a later stamp proves nothing (S1 of scan.ts), and only differences with an
// earlier one are damage.

import * as fs from 'node:fs';
import { unlessUnreadable } from '../directories.ts';
import { Catalog } from './catalog.ts';
import { type Entry, hasSameContent, parentOf } from './entry.ts';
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
  const scanStart = { timeMs: promotedMs ?? Date.now(), mapped: new Set<bigint>() };
  const damaged: Entry[] = [];
  const [tree, received] = [new Tree(data), new IndexReader(from)];
  const byNameSizeMtime = promotedMs === undefined ? undefined : new Catalog(from, 'nameSizeMtime');
  const sinceNs = BigInt(scanStart.timeMs - copierLimits.tickMs) * 1_000_000n;
  const note = (entry: Entry): void => {
    if (damaged.length >= copierLimits.damagedFilesMax) return;
    if (promotedMs === undefined || !mayBeWritten(tree, entry.path, sinceNs)) damaged.push(entry);
  };
  const summary = await writeIndex(to, work, async (add) => {
    const addBefore = async (path: string | undefined): Promise<void> => {
      for (let known = received.takeBefore(path); known !== undefined; known = received.takeBefore(path)) {
        add(unstamped(known));
        note(unstamped(known));
        if (work.isDue) await work.yield();
      }
    };
    await byNameSizeMtime?.load(work);
    for (const entry of tree.walk(new Set(), work)) {
      if ((received.peek()?.path ?? entry.path) < entry.path) await addBefore(entry.path);
      const known = received.take(entry.path);
      if (known === undefined) continue;
      const isAlike = known.kind === entry.kind && known.size === entry.size && known.target === entry.target;
      const isSame =
        isAlike &&
        (byNameSizeMtime === undefined ||
          (entry.ctimeNs < sinceNs && isUnmistakable(entry, known, byNameSizeMtime)));
      add(isSame ? { ...entry, attributes: known.attributes, hashes: known.hashes } : unstamped(known));
      if (!isAlike && (byNameSizeMtime === undefined || entry.kind !== 'link')) note(entry);
      if (work.isDue) await work.yield();
    }
    return addBefore(undefined);
  }).finally(() => [tree, received, byNameSizeMtime].forEach((one) => one?.close()));
  return { index: { ...summary, file: to, scanStart }, damaged };
}

/** A renamed directory brings its files to other paths without a change of their stamps. */
function isUnmistakable(entry: Entry, known: Entry, byNameSizeMtime: Catalog): boolean {
  const twinsMax = 8;
  const twins = entry.size === 0 ? [] : byNameSizeMtime.find(entry, () => true, twinsMax);
  return (
    entry.mtimeUs === known.mtimeUs &&
    twins.length < twinsMax &&
    twins.every((twin) => hasSameContent(twin.entry, known))
  );
}

/** Whether the entry or one of its parents has changed since `sinceNs`. */
function mayBeWritten(tree: Tree, path: string, sinceNs: bigint): boolean {
  const { ctimeNs = -1n } = unlessUnreadable(() => fs.lstatSync(tree.at(path), { bigint: true })) ?? {};
  return ctimeNs >= sinceNs || (path !== '' && mayBeWritten(tree, parentOf(path), sinceNs));
}
