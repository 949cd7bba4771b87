// Moves the original of a converted path out of sight, and later makes the path an ordinary one again. These
// functions block, and each can be repeated after a crash (H1 and H5 of host-paths.ts).
//
// A directory keeps its inode, owner and attributes, and only its entries move. So it may be a mount point or
// a subvolume, and containers that have mounted it see each change. The *stash* has them meanwhile:
//
//   original   the original
//   copy       an unfinished copy of the volume
//   next       all that the path gets when it is returned

import * as fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { isErrno } from '../../../src/lib/errors.ts';
import { readDiskSpaceSync } from '../../../src/platform/fs/disk-space.ts';
import { fileSystemOf, readMountTable } from '../../../src/platform/fs/mount-table.ts';
import { removalCommand, removeTreeSync } from '../../../src/platform/fs/remove-tree.ts';
import { showsSnapshots, unlessSnapshots } from '../../../src/platform/fs/zfs-snapshots.ts';
import { bulkTool, quickTool, tryRunSync } from '../../../src/platform/process/run.ts';
import type { PathOrder } from '../../../src/protocol/agent/volume-orders.ts';
import { rename, syncDirectory, syncFileSystem } from '../../file-systems/operations.ts';
import { inodeMarkOf } from '../conversion/marks.ts';
import { ConvertedPath, openPlain, pathOfOpen, pinned, statsOf } from './converted-path.ts';
import { noteName, noteTitle, type PathRecord, recordsDirectoryOf } from './record.ts';

const stashesName = '.orion-originals';

const noteOf = ({ name, app }: PathRecord): string => `${noteTitle}
#
# The path shows the volume ${name} while the app ${app} is on this machine,
# and its agent runs as root. \`orion get app ${app}\` shows where the app is.
# \`orion cp\` and \`orion volume export ${name}\` reach its files on any machine.
# If this is the working directory of your shell, enter it again: cd "$PWD"
`;

/** The note of a path that shows no volume. */
export const notePathOf = (path: string, { file }: PathRecord): string =>
  file === undefined ? join(path, noteName) : path;

export function isNote(path: string): boolean {
  const stats = statsOf(path);
  return (
    stats?.isFile() === true && stats.size < 4_096 && fs.readFileSync(path, 'utf8').startsWith(noteTitle)
  );
}

/** A user can write a note, too, and swap a part of `path` for a link at any moment. */
function hasOwnNote(path: string, record: PathRecord): boolean {
  if (!isNote(notePathOf(path, record))) return false;
  const note = openPlain(notePathOf(path, record));
  return (
    fs.fstatSync(note).uid === process.getuid?.() &&
    fs.readFileSync(pathOfOpen(note), 'utf8') === noteOf(record)
  );
}

/** The user may have worked with a returned path, such as under Compose. Those files are newer than the volume's, until a conversion reads them. */
function assertUnchanged({ path, time }: PathRecord): void {
  if (statsOf(path) === undefined) return;
  const { stdout } = tryRunSync(
    ['find', path, '-xdev', ...unlessSnapshots, '-newerct', time, '-print', '-quit'],
    bulkTool,
  );
  if (stdout !== '')
    throw new Error(
      'its files have changed since orion returned it: rename it, and the volume appears in its place',
    );
}

/** Covers the path of `order`, unless `known` is covered. */
export function cover(agentDirectory: string, order: PathOrder, known?: ConvertedPath): ConvertedPath {
  const isNew = known === undefined || known.record.phase === 'returned';
  if (isNew && known !== undefined && (order.readAt ?? '') <= known.record.time)
    assertUnchanged(known.record);
  const path = isNew ? new ConvertedPath(agentDirectory, newRecord(agentDirectory, order)) : known;
  if (isNew) path.save();
  if (path.record.phase === 'covering') {
    const original = join(openStash(path.record), 'original');
    if (path.record.file === undefined) coverDirectory(path.record, original);
    else coverFile(path.record, original);
    path.update({ phase: 'covered', time: new Date().toISOString() });
  }
  // The project has moved, while its path had only the note.
  if (statsOf(path.record.path) === undefined && fs.existsSync(order.path)) {
    const moved = fs.realpathSync(order.path);
    if (hasOwnNote(moved, path.record)) path.update({ path: moved });
  }
  if (order.isUsed) path.update({ wasUsed: true });
  return path;
}

function newRecord(agentDirectory: string, order: PathOrder): PathRecord {
  const { name, uid, app, node, isFile, marks } = order;
  const exists = fs.existsSync(order.path);
  const [written, mark] = exists ? [order.path, marks?.inode] : [dirname(order.path), marks?.parent];
  const real = fs.realpathSync(written);
  // A link may have been planted since the conversion.
  if (real !== written && (mark === undefined || mark !== inodeMarkOf(node, pathOfOpen(openPlain(real)))))
    throw new Error(`${written} leads to ${real}, which is not what was converted`);
  const path = exists ? real : join(real, basename(order.path));
  const stats = statsOf(path);
  if (stats !== undefined && !(isFile ? stats.isFile() : stats.isDirectory()))
    throw new Error(`${path} is not a ${isFile ? 'file' : 'directory'}`);
  const inner = readMountTable().find(({ point }) => point.startsWith(`${path}/`));
  if (inner !== undefined) throw new Error(`another file system is mounted at ${inner.point}`);
  return {
    format: 1,
    name,
    uid,
    app,
    path,
    file: isFile ? basename(order.path) : undefined,
    mode: (stats?.mode ?? 0o755) & 0o7777,
    phase: 'covering',
    time: new Date().toISOString(),
    stash: join(placeForStash(agentDirectory, exists && !isFile ? path : dirname(path)), stashesName, uid),
    hasOriginal: exists,
    wasUsed: false,
    parts: [],
  };
}

/** The agent's directory, or else the highest directory to which the entries of `directory` can be renamed. */
function placeForStash(agentDirectory: string, directory: string): string {
  const table = readMountTable();
  const placeOf = (path: string): string => `${fileSystemOf(path, table)?.id} ${fs.statSync(path).dev}`;
  const fits = (path: string): boolean => placeOf(path) === placeOf(directory) && mayWrite(path);
  const own = fs.realpathSync(recordsDirectoryOf(agentDirectory));
  if (fits(own)) return own;
  let highest = directory;
  while (highest !== '/' && fits(dirname(highest))) highest = dirname(highest);
  return highest;
}

function mayWrite(path: string): boolean {
  try {
    fs.accessSync(path, fs.constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

/** Creates it if it is missing. */
export function openStash({ stash }: PathRecord): string {
  let opened = '';
  for (const path of [dirname(stash), stash]) {
    if (statsOf(path) === undefined) fs.mkdirSync(pinned(path), 0o700);
    const file = openPlain(path);
    if (fs.fstatSync(file).uid !== process.getuid?.()) throw new Error(`${path} belongs to another user`);
    opened = pathOfOpen(file);
  }
  return opened;
}

function coverDirectory(record: PathRecord, original: string): void {
  if (statsOf(record.path) === undefined) fs.mkdirSync(pinned(record.path));
  const directory = pathOfOpen(openPlain(record.path));
  setImmutable(directory, false);
  fs.chmodSync(directory, record.mode);
  fs.mkdirSync(original, { recursive: true });
  adoptOwner(original, fs.statSync(directory));
  if (isNote(join(directory, noteName))) fs.rmSync(join(directory, noteName));
  moveEntries(directory, original);
  fs.writeFileSync(join(directory, noteName), noteOf(record), { flag: 'wx', mode: 0o444, flush: true });
  fs.chmodSync(directory, record.mode & ~0o222);
  // Root can create files until the attribute is set, so the process that sets it moves those first.
  setImmutable(directory, true, [original, noteName, stashesName]);
}

function coverFile(record: PathRecord, original: string): void {
  const [file, note] = [pinned(record.path), join(dirname(original), 'note')];
  if (!isNote(file)) {
    fs.writeFileSync(note, noteOf(record), { flush: true });
    if (statsOf(file) !== undefined) rename(file, original);
    rename(note, file);
    for (const one of [original, file]) syncDirectory(dirname(one));
  }
  const opened = pathOfOpen(openPlain(record.path));
  setImmutable(opened, false);
  fs.chmodSync(opened, record.mode & ~0o222);
  setImmutable(opened, true);
}

/** chattr refuses a link, such as that of an open file. */
const immutableScript = `($path, $isOn, $to, @kept) = @ARGV; open(F, '<', $path) or exit 1;
if ($to && opendir(D, $path)) { for $name (readdir D) { rename "$path/$name", "$to/$name" unless grep { $_ eq $name } '.', '..', @kept } }
$size = length(pack 'l!') << 16; $flags = pack 'l!', 0;
ioctl(F, 0x80006601 | $size, $flags) or exit 1; $flags = unpack 'i', $flags;
exit !ioctl(F, 0x40006602 | $size, $flags = pack 'i x4', $isOn ? $flags | 16 : $flags & ~16)`;

/**
 * The attribute stops even root, if the file system has it. `sweep`: a directory that first gets the entries,
 * and the names that stay.
 */
function setImmutable(path: string, isOn: boolean, sweep: readonly string[] = []): void {
  const { error } = tryRunSync(['perl', '-e', immutableScript, path, isOn ? '1' : '0', ...sweep], quickTool);
  if (error?.kind === 'missing' && fs.statSync(path).isDirectory())
    tryRunSync(['chattr', isOn ? '+i' : '-i', `${path}/.`], quickTool);
}

function adoptOwner(path: string, { uid, gid, mode }: fs.Stats): void {
  if (process.getuid?.() === 0) fs.chownSync(path, uid, gid);
  fs.chmodSync(path, mode & 0o7777);
}

/** `name` has one character for each byte. */
const at = (directory: string, name: string): Buffer =>
  Buffer.concat([Buffer.from(`${directory}/`), Buffer.from(name, 'latin1')]);

/** Replaces nothing: an entry whose name is taken gets a suffix. */
function moveEntries(from: string, to: string): void {
  for (const name of fs
    .readdirSync(from, 'latin1')
    .filter((one) => one !== stashesName && !showsSnapshots(from, one))) {
    let free = name;
    while (fs.lstatSync(at(to, free), { throwIfNoEntry: false }) !== undefined) free += '~';
    rename(at(from, name), at(to, free));
  }
  for (const one of [to, from]) syncDirectory(one);
}

/** Puts the original back. The path must show no volume. */
export async function undo(path: ConvertedPath): Promise<void> {
  if (path.record.phase === 'returned') return;
  const stash = openStash(path.record);
  if (statsOf(join(stash, 'original')) !== undefined) {
    removeTreeSync(join(stash, 'next'));
    rename(join(stash, 'original'), join(stash, 'next'));
  }
  path.update({ phase: 'returning' });
  await giveBack(path);
}

/**
 * Gives the path the files of `data`, and puts the original next to it. Without `data`, the note stays. The
 * path must show no volume.
 */
export async function giveBack(path: ConvertedPath, data?: string, mayTake = false): Promise<void> {
  if (path.record.phase === 'covering') return undo(path);
  const { record } = path;
  const stash = openStash(record);
  const [next, original] = [join(stash, 'next'), join(stash, 'original')];
  // The user may have removed the project. Its original then stays in the stash.
  if (statsOf(record.path) !== undefined || statsOf(next) !== undefined) {
    if (record.phase === 'covered' && data !== undefined)
      await stageData(join(data, record.file ?? ''), stash, mayTake);
    path.update({ phase: 'returning' });
    fill(record, next);
    if (statsOf(original) !== undefined) putNextTo(record.path, original);
  }
  removeTreeSync(join(stash, 'copy'));
  for (const empty of [record.stash, dirname(record.stash)])
    if (fs.readdirSync(empty).length === 0) fs.rmdirSync(pinned(empty));
  path.update({ phase: 'returned', hasOriginal: false, time: new Date().toISOString() });
}

async function stageData(source: string, stash: string, mayTake: boolean): Promise<void> {
  const [copy, next] = [join(stash, 'copy'), join(stash, 'next')];
  if (statsOf(source) === undefined) return; // An earlier attempt has taken it.
  for (const one of [copy, next]) removeTreeSync(one);
  if (mayTake && tryRename(source, next)) return;
  const bytes = Number.parseInt(tryRunSync(['du', '-skx', '--', source], bulkTool).stdout, 10) * 1_024;
  const reflink = bytes < readDiskSpaceSync(stash).freeBytes * 0.9 ? 'auto' : 'always';
  if (reflink === 'always') await syncFileSystem(source); // ZFS clones only what it has committed.
  const { error } = tryRunSync(['cp', '-ax', `--reflink=${reflink}`, '--', source, copy], bulkTool);
  if (error === undefined) {
    await syncFileSystem(stash);
    return rename(copy, next);
  }
  removeTreeSync(copy);
  throw new Error(reflink === 'always' ? 'its disk has no space for a copy of the volume' : error.reason);
}

function fill({ path, file, mode }: PathRecord, next: string): void {
  const stats = statsOf(next);
  if (file === undefined && statsOf(path) === undefined) fs.mkdirSync(pinned(path));
  const target = statsOf(path) && pathOfOpen(openPlain(path));
  if (target !== undefined) setImmutable(target, false);
  if (target !== undefined && (fs.statSync(target).mode & 0o222) === 0) fs.chmodSync(target, mode);
  if (stats === undefined) return;
  if (file !== undefined || target === undefined) {
    const taken = pinned(path);
    // Where the note is not immutable, an editor may have replaced it.
    if (target !== undefined && !isNote(taken)) putNextTo(path, taken);
    rename(next, taken);
    return syncDirectory(dirname(taken));
  }
  if (isNote(join(target, noteName))) fs.rmSync(join(target, noteName));
  moveEntries(next, target);
  adoptOwner(target, stats);
  fs.rmdirSync(next);
}

/** The original of a mount point stays in its stash, which is in that directory. */
function putNextTo(path: string, original: string): void {
  let free = `${path}.before-orion`;
  for (let count = 2; statsOf(free) !== undefined; count++) free = `${path}.before-orion-${count}`;
  if (fs.lstatSync(original).isDirectory() && fs.readdirSync(original).length === 0) fs.rmdirSync(original);
  else tryRename(original, pinned(free));
}

function tryRename(from: string, to: string): boolean {
  try {
    rename(from, to);
  } catch (error) {
    if (isErrno(error, 'EXDEV', 'EBUSY')) return false;
    throw error;
  }
  for (const one of [to, from]) syncDirectory(dirname(one));
  return true;
}

/** Removes the original. */
export function forget(path: ConvertedPath): void {
  const { record } = path;
  if (record.phase !== 'covered') return;
  if (record.shown !== undefined && record.stash.startsWith(`${record.path}/`)) {
    // The view hides the stash, except in a mount namespace without it.
    const script = 'umount --lazy -- "$0" && exec "$@"';
    const removal = removalCommand(join(record.stash, 'original'));
    const { error } = tryRunSync(
      ['unshare', '--mount', 'sh', '-c', script, record.path, ...removal],
      bulkTool,
    );
    if (error !== undefined) throw new Error(error.reason);
  } else removeTreeSync(join(openStash(record), 'original'));
  path.update({ hasOriginal: false });
}
