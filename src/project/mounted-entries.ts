// Lists the file or directory of a mount with `files`. No ignore file applies: what git ignores is the usual content.
//
// E1. The walk ends at the first problem or exceeded limit, so a huge directory costs no more than a small one.
// E2. Entries keep their modes and numeric owners, as in a bind mount. But the ids of the user who packs mean nothing in a container:
//     such an entry belongs to root if everyone can read it, so that other users get the same archive. Otherwise it has `ownerMark`.
// E3. A commit has no owners, and its modes would depend on the umask of the checkout.
// E4. An excluded path is an empty directory unless it is a file, also if it is missing. So creating it changes no archive.

import * as fs from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { isErrno, messageOf, OrionError } from '../lib/errors.ts';
import { MiB } from '../lib/limits.ts';
import { mountedFileLimits, ownerMark } from '../model/services/mounted-files.ts';
import { type DirectoryEntry, versionOf } from '../platform/tar/directory-entries.ts';
import { linkFault } from '../platform/tar/link-target.ts';
import { checkoutRoot, leavesCheckout } from './checkout.ts';

/** `path` is empty for the mounted file or directory itself. `file` is empty for the placeholder of an excluded path. */
export interface MountedEntry extends DirectoryEntry {
  readonly uid: number;
  readonly gid: number;
}

type Access = Pick<MountedEntry, 'mode' | 'uid' | 'gid'>;

/** Sorted by path. `exclude` is relative to `root`. `owners`: who packs (E2). Throws `INVALID` with a short reason, which names files relative to `root`. */
export function listMounted(
  root: string,
  exclude: readonly string[],
  owners: readonly number[] = ownUsers(),
): readonly MountedEntry[] {
  const { entriesMax, contentBytesMax } = mountedFileLimits;
  if (leavesCheckout(root)) throw refusal('it leads out of the repository');
  const excluded = new Set(exclude.map((one) => relative(root, resolve(root, one))));
  const entries = new Map<string, MountedEntry>();
  let bytes = 0;
  for (const entry of walk(root, excluded, owners)) {
    entries.set(entry.path, entry);
    bytes += entry.bytes;
    if (bytes > contentBytesMax) {
      const last = entry.path === '' ? '' : ` with ${entry.path}`;
      throw refusal(`it is larger than ${contentBytesMax / MiB} MiB${last}`);
    }
    if (entries.size > entriesMax) break;
  }
  for (const path of excluded) addPlaceholder(entries, root, path);
  if (entries.size > entriesMax) throw refusal(`it has more than ${entriesMax} files`);
  return [...entries.values()].sort((a, b) => (a.path < b.path ? -1 : 1));
}

const refusal = (reason: string): OrionError => new OrionError('INVALID', reason);

const ownUsers = (): readonly number[] => [process.getuid?.() ?? -1, Number(process.env['SUDO_UID'] || -1)];

function* walk(
  root: string,
  excluded: ReadonlySet<string>,
  owners: readonly number[],
): Generator<MountedEntry, void, undefined> {
  const top = entryAt(root, '', owners);
  yield top;
  const directories = top.kind === 'folder' ? [top] : [];
  for (const { file, path: parent } of directories) {
    const directory = fs.opendirSync(file);
    try {
      for (let found = directory.readSync(); found !== null; found = directory.readSync()) {
        const path = join(parent, found.name);
        if (excluded.has(path) || (found.name === '.git' && checkoutRoot() !== undefined)) continue;
        const entry = entryAt(root, path, owners);
        if (entry.kind === 'folder') directories.push(entry);
        yield entry;
      }
    } finally {
      directory.closeSync();
    }
  }
}

/** Follows a link only at the top, as a bind mount does. */
function entryAt(root: string, path: string, owners: readonly number[]): MountedEntry {
  const file = join(root, path);
  const subject = path === '' ? 'it' : path;
  if (path.includes('\uFFFD')) throw refusal(`the name ${path} is not UTF-8`);
  let stats: fs.Stats;
  try {
    stats = path === '' ? fs.statSync(file) : fs.lstatSync(file);
    if (stats.isFile()) fs.accessSync(file, fs.constants.R_OK);
    if (stats.isDirectory()) fs.accessSync(file, fs.constants.R_OK | fs.constants.X_OK);
  } catch (error) {
    if (isErrno(error, 'ENOENT', 'ENOTDIR')) throw refusal(`${subject} does not exist`);
    throw refusal(`${subject} cannot be read${isErrno(error, 'EACCES') ? '' : `: ${messageOf(error)}`}`);
  }
  const common = { path, file, bytes: 0, version: versionOf(stats), ...accessOf(stats, owners) };
  if (stats.isFile()) return { ...common, kind: 'file', bytes: stats.size };
  if (stats.isDirectory()) return { ...common, kind: 'folder' };
  if (!stats.isSymbolicLink()) throw refusal(`${subject} is a socket, pipe or device`);
  const target = fs.readlinkSync(file);
  if (linkFault(path, target) !== undefined) throw refusal(`the link ${path} leads outside, to ${target}`);
  return { ...common, kind: 'link', target, mode: 0o777, uid: 0, gid: 0 };
}

function accessOf({ mode: bits, uid, gid }: fs.Stats, owners: readonly number[]): Access {
  const mode = bits & 0o777;
  if (checkoutRoot() !== undefined) return { mode: (mode & 0o100) === 0 ? 0o644 : 0o755, uid: 0, gid: 0 }; // E3
  if (!owners.includes(uid)) return { mode, uid, gid };
  const isPublic = ((mode >> 6) & 0o5 & ~mode) === 0;
  if (isPublic) return { mode: mode & 0o755, uid: 0, gid: 0 };
  // On Linux, images are often told to switch to the user's own id, such as by PUID.
  return { mode: mode | ownerMark, ...(process.platform === 'linux' ? { uid, gid } : { uid: 0, gid: 0 }) };
}

/** E4. Adds nothing below a file or a link. */
function addPlaceholder(entries: Map<string, MountedEntry>, root: string, excluded: string): void {
  const names = excluded.split('/');
  if (names.includes('..')) return;
  let path = '';
  for (const name of names) {
    if (entries.get(path)?.kind !== 'folder') return;
    path = join(path, name);
    if (entries.has(path)) continue;
    const shape = isFile(join(root, path))
      ? ({ kind: 'file', mode: 0o644 } as const)
      : ({ kind: 'folder', mode: 0o755 } as const);
    entries.set(path, { path, ...shape, bytes: 0, uid: 0, gid: 0, file: '', version: '' });
  }
}

function isFile(path: string): boolean {
  try {
    return !fs.statSync(path).isDirectory();
  } catch {
    return false;
  }
}
