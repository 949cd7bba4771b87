// A *scan* finds what has changed in a tree since its last index, from metadata alone. `scanEntries` feeds a
// pass (pass.ts), and gives unchanged files their known hashes. `compareStamps` only reports whether anything
// has changed.
//
// S1. An entry counts as unchanged only if its inode, ctime, mtime, size, mode and owner are equal, and its
//     ctime was already `settleMs` old when the last pass began.
// S2. A file that was mapped shared and writable at the last pass, or is now, counts as changed, since such
//     writes set no time. A mapping that came and went in between has set the ctime with its first write.
// S3. A renamed directory leaves the stamps of its files as they are, so they count as unchanged at their new
//     paths.

import { readAttributes } from './attributes.ts';
import { Catalog } from './catalog.ts';
import { blankEntry, type Entry, hasSameStamp } from './entry.ts';
import { IndexReader, type Summary, writeIndex } from './index-file.ts';
import { copierLimits } from './limits.ts';
import type { Batches, Selection } from './tracking/selection.ts';
import type { Tree, WalkOptions } from './tree.ts';
import type { Work } from './work.ts';

/** What was known just before a tree was read. */
export interface ScanStart {
  readonly timeMs: number;
  readonly mapped: ReadonlySet<bigint>;
}

export interface Index extends Summary {
  readonly file: string;
  readonly scanStart: ScanStart;
  /** See tracking/tracker.ts. */
  readonly mark?: number | undefined;
}

export interface Scan extends WalkOptions, Pick<Index, 'mark'> {
  readonly selection?: Selection | undefined;
  /** Whether to recognise the unchanged files of a renamed directory (S3). */
  readonly followsMoves?: boolean;
  readonly tree: Tree;
  readonly excluded: ReadonlySet<string>;
  readonly previous: Index | undefined;
  readonly scanStart: ScanStart;
  readonly work: Work;
}

const isMapped = ({ previous, scanStart }: Scan, { kind, inode }: Entry): boolean =>
  kind === 'file' && (scanStart.mapped.has(inode) || previous?.scanStart.mapped.has(inode) === true);

export const settledNsOf = ({ previous }: Scan): bigint =>
  BigInt((previous?.scanStart.timeMs ?? 0) - copierLimits.settleMs) * 1_000_000n;

export const isUnchanged = (scan: Scan, known: Entry, entry: Entry, settledNs: bigint): boolean =>
  hasSameStamp(known, entry) && entry.ctimeNs < settledNs && !isMapped(scan, entry);

/** Finds the entries of a scan in the previous index. Must be closed. */
class PreviousIndex {
  readonly #scan: Scan;
  readonly #settledNs: bigint;
  readonly #index: IndexReader;
  readonly #byInode: Catalog;

  constructor(scan: Scan) {
    this.#scan = scan;
    this.#settledNs = settledNsOf(scan);
    this.#index = new IndexReader(scan.previous?.file);
    this.#byInode = new Catalog(scan.previous?.file ?? '', 'inode');
  }

  /** With a selection, it is found only if it has the same inode. */
  at(entry: Entry): Entry | undefined {
    const { selection } = this.#scan;
    if (selection === undefined) return this.#index.take(entry.path);
    // A link has no stamp. It changes only with a name, which the selection shows.
    return entry.kind === 'link'
      ? entry
      : selection.known.find(entry, ({ path }) => path === entry.path)[0]?.entry;
  }

  isSame(known: Entry | undefined, entry: Entry): boolean {
    return known !== undefined && isUnchanged(this.#scan, known, entry, this.#settledNs);
  }

  /** Finds an unchanged file that had another path in the previous index (S3). */
  async moved(entry: Entry): Promise<Entry | undefined> {
    const { followsMoves, selection, work } = this.#scan;
    if (followsMoves !== true || entry.kind !== 'file' || !this.isSame(entry, entry)) return undefined;
    const catalog = selection?.known ?? (await this.#byInode.load(work));
    const [found] = catalog.find(entry, (known) => this.isSame(known, entry));
    return found && { ...found.entry, path: entry.path };
  }

  close(): void {
    this.#index.close();
    this.#byInode.close();
  }
}

/** The visited entries with their attributes, in batches. Only unchanged files have hashes. */
export async function* scanEntries(scan: Scan): AsyncGenerator<readonly Entry[], void> {
  const { tree, work } = scan;
  const previous = new PreviousIndex(scan);
  let batch: Entry[] = [];
  let changed: Entry[] = [];
  try {
    for (const entry of tree.walk(scan.excluded, work, scan)) {
      const known = previous.at(entry);
      const same = previous.isSame(known, entry) ? known : await previous.moved(entry);
      batch.push(same ?? entry);
      if (same === undefined) changed.push(Object.assign(entry, { formerHashes: known?.hashes }));
      if (work.isDue) await work.yield();
      if (batch.length < copierLimits.batchEntries) continue;
      await readAttributes(tree, changed, work);
      yield batch;
      [batch, changed] = [[], []];
    }
    await readAttributes(tree, changed, work);
    yield batch;
  } finally {
    previous.close();
  }
}

/** Adds the entries that the scan has not visited. */
export const allEntries = (visited: Batches, { selection, previous, work }: Omit<Scan, 'tree'>): Batches =>
  (previous && selection?.complete(visited, previous.file, work)) ?? visited;

/** The digest that the visited entries have in the previous index. */
export async function previousDigestOf(scan: Scan): Promise<string | undefined> {
  const { tree, excluded, selection, work } = scan;
  if (selection === undefined) return scan.previous?.digest;
  const previous = new PreviousIndex(scan);
  const { digest } = await writeIndex(undefined, work, async (add) => {
    for (const entry of tree.walk(excluded, work, scan)) {
      add(previous.at(entry) ?? blankEntry);
      if (work.isDue) await work.yield();
    }
  }).finally(() => previous.close());
  return digest;
}

/** Calls `visit` with each file that a pass might read. */
export async function visitChangedFiles(scan: Scan, visit: (entry: Entry) => void): Promise<void> {
  const { tree, work } = scan;
  const previous = new PreviousIndex(scan);
  try {
    for (const entry of tree.walk(scan.excluded, work, scan)) {
      if (entry.kind === 'file' && !previous.isSame(previous.at(entry), entry)) visit(entry);
      if (work.isDue) await work.yield();
    }
  } finally {
    previous.close();
  }
}

/** `young` (S1) and `mapped` (S2): all stamps are equal, but some prove nothing. */
export async function compareStamps(scan: Scan): Promise<'same' | 'young' | 'mapped' | 'changed'> {
  const { tree, selection, work } = scan;
  if (selection?.hasTrees === true) return 'changed';
  const settledNs = settledNsOf(scan);
  const previous = new PreviousIndex(scan);
  let result: 'same' | 'young' | 'mapped' = 'same';
  let count = 0;
  try {
    for (const entry of tree.walk(scan.excluded, work, scan)) {
      const known = previous.at(entry);
      if (known === undefined || !hasSameStamp(known, entry)) return 'changed';
      if (isMapped(scan, entry)) result = 'mapped';
      else if (result === 'same' && entry.ctimeNs >= settledNs) result = 'young';
      count++;
      if (work.isDue) await work.yield();
    }
    return selection !== undefined || count === scan.previous?.entries ? result : 'changed';
  } finally {
    previous.close();
  }
}
