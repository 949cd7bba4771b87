// Applies a pass that was stored in a journal or a backlog to the files of a copy, and then removes it. It
// can be repeated after a crash at any point.
//
// A pass that moves files has a *stash* next to it, whose name shows how far it has come:
//
//   PASS.moves/    gets a hard link to the source of each move, while the tree is still as it was
//   PASS.taken/    the tree loses all that the pass removes or replaces; a file that still has another name is then copied
//   PASS.ready/    the pass is applied, and links these files into place
//
// Why not rename them: a source may be needed twice, and its path or that of a parent may be the target of
// another move.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { isErrno } from '../../../src/lib/errors.ts';
import { link, rename, syncFileSystem } from '../../file-systems/operations.ts';
import { type ApplyOptions, applyPass, requireKind } from './applier.ts';
import { Hasher, newKey, unreadableHash, zeroHash } from './blocks.ts';
import { type Change, decodeChange } from './changes.ts';
import { isBelow } from './entry.ts';
import { readFrames, syncFile, writeAll } from './frames.ts';
import { copierLimits } from './limits.ts';
import { removeAll } from './removal.ts';
import { Tree } from './tree.ts';
import { Damage, type Work } from './work.ts';

/** It must exist before a pass with moves is committed. */
export const stashPath = (pass: string): string => `${pass}.moves`;

function* changesIn(pass: string): Generator<Change, void> {
  for (const body of readFrames(pass)) yield decodeChange(body);
}

interface StoredPassOptions extends ApplyOptions {
  /** For the last pass of a journal, which the caller removes. Called before the tree is synced, so that one flush covers both. */
  readonly finish?: () => void;
}

export async function applyStoredPass(
  pass: string,
  root: string,
  work: Work,
  options: StoredPassOptions = {},
): Promise<void> {
  const [stash, taken, ready] = [stashPath(pass), `${pass}.taken`, `${pass}.ready`];
  if (!fs.existsSync(pass)) return removeAll(ready);
  const advance = async (from: string, to: string): Promise<void> => {
    await syncFileSystem(from);
    rename(from, to);
    await syncFile(dirname(pass));
  };
  if (fs.existsSync(stash)) {
    await takeSources(pass, root, work);
    await advance(stash, taken);
  }
  if (fs.existsSync(taken)) {
    await removeReplaced(pass, root, work);
    await unshare(taken, work);
    await advance(taken, ready);
  }
  await Tree.with(root, (tree) =>
    applyPass(
      root,
      work,
      async (apply) => {
        let moves = 0;
        for (const change of changesIn(pass)) {
          if (change.kind === 'put' && change.from !== undefined) {
            await share(join(ready, String(moves++)), tree.at(change.entry.path), work);
            await apply({ ...change, isNew: false });
          } else await apply(change);
        }
        options.finish?.();
      },
      options,
    ),
  );
  // A pass must not outlast its stash.
  if (options.finish !== undefined && !fs.existsSync(ready)) return;
  fs.unlinkSync(pass);
  await syncFile(dirname(pass));
  await removeAll(ready);
}

const takeSources = (pass: string, root: string, work: Work): Promise<void> =>
  Tree.with(root, async (tree) => {
    let moves = 0;
    for (const change of changesIn(pass)) {
      if (work.isDue) await work.yield();
      if (change.kind !== 'put' || change.from === undefined) continue;
      requireKind(tree.at(change.from), change.from, 'file');
      await share(tree.at(change.from), join(stashPath(pass), String(moves++)), work);
    }
  });

const removeReplaced = (pass: string, root: string, work: Work): Promise<void> =>
  applyPass(root, work, async (apply) => {
    let removed: string | undefined;
    for (const change of changesIn(pass)) {
      if (work.isDue) await work.yield();
      if (change.kind === 'block') continue;
      const path = change.kind === 'put' ? change.entry.path : change.path;
      if (removed !== undefined && isBelow(path, removed)) continue;
      if (change.kind === 'remove' || (change.isNew && path !== '')) {
        removed = path;
        await apply({ kind: 'remove', path });
      } else if (change.entry.kind === 'directory') await apply(change);
    }
  });

async function unshare(stash: string, work: Work): Promise<void> {
  const temporary = join(stash, 'copy');
  for (let move = 0; ; move++) {
    const path = join(stash, String(move));
    const stats = fs.lstatSync(path, { throwIfNoEntry: false });
    if (stats === undefined) return;
    if (work.isDue) await work.yield();
    if (stats.nlink === 1) continue;
    fs.rmSync(temporary, { force: true });
    await duplicate(path, temporary, work);
    await syncFile(temporary);
    rename(temporary, path);
  }
}

/** Replaces `to` with a hard link. None leaves a btrfs subvolume, but a reflink does. */
async function share(from: string | Buffer, to: string | Buffer, work: Work): Promise<void> {
  if (fs.lstatSync(to, { throwIfNoEntry: false }) !== undefined) fs.unlinkSync(to);
  try {
    link(from, to);
  } catch (error) {
    if (!isErrno(error, 'EXDEV', 'EMLINK', 'EPERM')) throw error;
    await duplicate(from, to, work);
  }
}

/** Keeps holes. */
async function duplicate(from: fs.PathLike, to: fs.PathLike, work: Work): Promise<void> {
  try {
    return fs.copyFileSync(from, to, fs.constants.COPYFILE_FICLONE_FORCE);
  } catch {
    // The file system has no reflinks.
  }
  const source = fs.openSync(from, 'r');
  let target: number | undefined;
  try {
    const { size } = fs.fstatSync(source);
    target = fs.openSync(to, 'w', 0o600);
    for (const { block, data, hash } of new Hasher(newKey()).read(source, size)) {
      if (hash === unreadableHash) throw new Damage('the disk cannot read a file of the copy');
      if (hash !== zeroHash) writeAll(target, data, block * copierLimits.blockBytes);
      if (work.isDue) await work.yield();
    }
    fs.ftruncateSync(target, size);
  } finally {
    fs.closeSync(source);
    if (target !== undefined) fs.closeSync(target);
  }
}
