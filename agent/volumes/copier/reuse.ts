// Reuses a volume directory that this node has set aside, as after a failover, as the start of its copy. The
// new owner then sends only the differences. receiver.ts tries this before a first transfer.
//
// The entry becomes thin (../thin.ts) with the one rename that takes its files. The first transfer then saves
// all that only this node had, so no write is lost.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { rename, syncDirectory, syncFileSystem } from '../../file-systems/operations.ts';
import { mountsWithin } from '../../mounts/mount-points.ts';
import { keptIn } from '../layout.ts';
import { sealName } from '../paths.ts';
import { heirsOf, setHeirs } from '../thin.ts';
import type { Offer } from './channel.ts';
import type { CopyStore } from './copy-store.ts';
import type { Summary } from './index-file.ts';
import { passInputFrom, runPass } from './pass.ts';
import { copyPaths } from './records.ts';
import type { Index } from './scan.ts';
import { readSeal } from './seals.ts';
import { areWithin, isIndexWithin } from './sizes.ts';
import { makeThin } from './thin-data.ts';
import { Tree } from './tree.ts';
import { isDamage, type Work } from './work.ts';

/** For a node without a copy. A small directory stays whole. */
export async function reuseKept(
  { name, uid, epoch, key }: Offer,
  store: CopyStore,
  work: Work,
): Promise<void> {
  const kept = store.keptOf(uid);
  const data = keptIn(kept).find((one) => one.uid === uid && one.isReusable)?.path;
  if (data === undefined || mountsWithin(data).length > 0) return;
  const entry = dirname(data);
  if (heirsOf(entry).some((id) => (readSeal(join(kept, id))?.key ?? key) !== key)) return;
  const file = join(entry, 'index.next');
  work.writeTo(kept);
  const summary = await indexIfLarge(data, { key, file }, work);
  if (summary === undefined) return;
  // Its services may have left unwritten data.
  await syncFileSystem(data, work.signal);
  const reused = { key, digest: summary.digest };
  // The orders may have named another disk meanwhile.
  if (store.keptOf(uid) !== kept) return;
  const files = copyPaths(store.directoryOf(uid), uid);
  fs.rmSync(join(entry, sealName), { force: true });
  makeThin(entry, { ...reused, file });
  store.add({ name, uid, epoch, reused }, () => {
    rename(file, files.index);
    syncDirectory(files.home);
    rename(data, files.data);
    for (const directory of [files.home, entry]) syncDirectory(directory);
    setHeirs(entry, []);
  });
}

/**
 * Of a library, it reads only the files whose stamps have changed since its last copy. A power cut can undo the stamp of a synced
 * write, so the holder verifies such a copy afterwards.
 */
async function indexIfLarge(
  data: string,
  { key, file }: Readonly<Record<'key' | 'file', string>>,
  work: Work,
): Promise<Summary | undefined> {
  const seal = readSeal(dirname(data));
  const previous: Index | undefined =
    seal?.key === key &&
    seal.scanStart !== undefined &&
    !(await isIndexWithin('affordable', seal.file, work).catch(() => true))
      ? { ...seal, scanStart: seal.scanStart, sizeBytes: 0, entries: 0 }
      : undefined;
  const scan = {
    excluded: new Set<string>(),
    previous,
    scanStart: { timeMs: 0, mapped: new Set<bigint>() },
    work,
  };
  try {
    if (await areWithin('small', [{ data }], work)) return undefined;
    fs.rmSync(file, { force: true });
    return await Tree.with(data, (tree) =>
      runPass(passInputFrom({ ...scan, tree }), { key, targets: [], file, work }),
    );
  } catch (error) {
    if (!isDamage(error)) throw error;
    return undefined;
  }
}
