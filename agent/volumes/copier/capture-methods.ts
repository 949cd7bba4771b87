// The three ways to preserve a volume during a pause, so that its changes can be sent after the services have
// resumed: a btrfs snapshot, reflinks of the changed files, or a spool of the changed blocks. All write only
// to the scratch directory.
//
// capture.ts picks one with `chooseCaptureMethod`, runs it during the pause, and afterwards calls the
// `Delivery` that it has returned.
//
// Why pause for a snapshot: btrfs writes out cached data first, and takes the snapshot afterwards. Without a
// pause it shows what a power cut would have left, and the volumes of a group show different moments.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { assert } from '../../../src/lib/assert.ts';
import { messageOf, OrionError } from '../../../src/lib/errors.ts';
import type { CopyMethod } from '../../../src/model/volumes/status-schema.ts';
import { hasReflinks } from '../../file-systems/traits.ts';
import { Hasher } from './blocks.ts';
import { cloneFile, CloneRefused } from './clones.ts';
import { encodeEntry, type Entry, isUnread, quotePath } from './entry.ts';
import { writeFrames } from './frames.ts';
import { batchesIn, type Summary } from './index-file.ts';
import { copierLimits } from './limits.ts';
import { passInputFrom, type PassOptions, runPass } from './pass.ts';
import { allEntries, type Scan, scanEntries, visitChangedFiles } from './scan.ts';
import { spoolFile, SpoolReader } from './spool.ts';
import { createSnapshot, dropSnapshot, isSubvolume } from './subvolumes.ts';
import type { Batches } from './tracking/selection.ts';
import { Tree } from './tree.ts';

export type CaptureMethod = Exclude<CopyMethod, 'quiet'>;

export interface MethodOptions extends Omit<PassOptions, 'targets'> {
  readonly data: string;
  readonly scan: Omit<Scan, 'tree'>;
  /** A path in the scratch directory that does not exist yet. */
  readonly place: string;
}

/** Runs after the pause. Each target must have the previous index. */
export type Delivery = (targets: PassOptions['targets']) => Promise<Summary>;

export const captureMethods: Record<CaptureMethod, (options: MethodOptions) => Promise<Delivery>> = {
  snapshot: takeSnapshot,
  reflink: cloneChangedFiles,
  pause: spoolChangedBlocks,
};

/** How long the last pause of a group took with each method. `undrafted`: how long one without a draft may take (G4 of capture.ts). */
export type PauseLengths = Partial<Record<CaptureMethod | 'undrafted', number>>;

export interface Choice {
  readonly method: CaptureMethod;
  /** Whether its pause is short without a draft. */
  readonly isShort: boolean;
  /** The changed files are known to be small. */
  readonly hasSmallChanges?: boolean;
}

/** The cheapest method that the file systems of `volumes` and `scratches` all have. */
export async function chooseCaptureMethod(
  volumes: readonly { readonly data: string; readonly scan: () => Promise<MethodOptions['scan']> }[],
  scratches: readonly string[],
  lastMs: PauseLengths,
): Promise<Choice> {
  if (!scratches.every(hasReflinks)) return { method: 'pause', isShort: false };
  let canSnapshot = true;
  let [changedFiles, changedBytes] = [0, 0];
  for (const { data, scan } of volumes) {
    await Tree.with(data, async (tree) => {
      await visitChangedFiles({ ...(await scan()), tree }, ({ size }) => {
        changedFiles += 1;
        changedBytes += size;
      });
      // A snapshot would show mounts and nested subvolumes as empty directories.
      canSnapshot &&= isSubvolume(data) && !tree.hasMounts;
    });
  }
  const hasSmallChanges =
    changedBytes <= copierLimits.cheapReadBytes && changedFiles <= copierLimits.clonesMax;
  if (canSnapshot) return { method: 'snapshot', isShort: true, hasSmallChanges };
  // Writes to a cloned file fragment it, and each extent slows the next clone. Reading it may then be faster.
  if ((lastMs.reflink ?? 0) > Math.max(copierLimits.slowClonesMs, lastMs.pause ?? 0))
    return { method: 'pause', isShort: false };
  return { method: 'reflink', isShort: changedFiles <= copierLimits.clonesMax, hasSmallChanges };
}

/** A snapshot keeps inode numbers and times, so the previous index applies to it. */
async function takeSnapshot(options: MethodOptions): Promise<Delivery> {
  const { data, place, scan } = options;
  await createSnapshot(data, place).catch((error: unknown) => {
    throw new CloneRefused(messageOf(error));
  });
  return async (targets) => {
    try {
      return await Tree.with(place, (tree) =>
        runPass(passInputFrom({ ...scan, tree }), { ...options, targets }),
      );
    } finally {
      await dropSnapshot(place);
    }
  };
}

/** Lists the visited entries, and calls `preserve` for each changed file, which it must close. Returns all entries of the volume. */
async function listEntries(
  { data, place, scan, work }: MethodOptions,
  preserve: (entry: Entry, file: number) => Promise<void> | void,
): Promise<Batches> {
  const listing = `${place}.entries`;
  await Tree.with(data, (tree) =>
    writeFrames(listing, work, async (add) => {
      for await (const batch of scanEntries({ ...scan, tree })) {
        for (const entry of batch) {
          if (isUnread(entry)) await preserve(entry, openPaused(tree, entry));
          add(encodeEntry(entry));
          if (work.isDue) await work.yield();
        }
      }
    }),
  );
  return allEntries(batchesIn(listing), scan);
}

async function cloneChangedFiles(options: MethodOptions): Promise<Delivery> {
  const { place, work } = options;
  let [cloned, opened] = [0, 0];
  fs.mkdirSync(place);
  const batches = await listEntries(options, (_, file) =>
    cloneFile(file, join(place, String(cloned++)), place, work),
  );
  const open = (entry: Entry): number => {
    assert(isUnread(entry), 'the pass opens exactly the unread files, in order');
    return fs.openSync(join(place, String(opened++)), 'r');
  };
  return (targets) => runPass({ batches, open }, { ...options, targets });
}

async function spoolChangedBlocks(options: MethodOptions): Promise<Delivery> {
  const { key, place, work } = options;
  const hasher = new Hasher(key);
  const batches = await writeFrames(place, work, (add) =>
    listEntries(options, (entry, file) => spoolFile(entry, file, { hasher, add, work })),
  );
  return (targets) => {
    const spool = new SpoolReader(place);
    const read = (entry: Entry, block: number): Buffer => spool.read(entry, block);
    return runPass({ batches, read }, { ...options, targets }).finally(() => spool.close());
  };
}

function openPaused(tree: Tree, entry: Entry): number {
  const file = tree.openFile(entry);
  if (file !== undefined) return file;
  throw new OrionError(
    'BUSY',
    `${quotePath(entry.path)} vanished while the services were paused: another program writes to the volume`,
  );
}
