// Checks whether a directory may be the root of a named disk. The agent works there as root, and developers
// may have written there before it became a disk. Each function returns the reason for a refusal, or
// undefined; named-disks.ts calls them.

import * as fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { isWithin } from '../../../src/lib/posix-path.ts';
import { marksName } from '../../file-systems/branch-marks.ts';
import { absentMountPointOf } from '../../mounts/mount-points.ts';
import type { SystemUser } from '../../users/users.ts';
import { entriesIn, unlessUnreadable } from '../directories.ts';
import { daemonAbove } from '../history/import-source.ts';
import { overlaps, realPathOf, volumesDirectoryOf } from '../paths.ts';
import { identityFileOf } from './identity.ts';

const systemDirectories = [
  '/bin',
  '/boot',
  '/dev',
  '/etc',
  '/lib',
  '/lib64',
  '/proc',
  '/run',
  '/sbin',
  '/sys',
  '/usr',
];

/** Checked before each use: no link and no other user may be able to redirect the root. */
export function refusalOfRoot(root: string, user?: SystemUser): string | undefined {
  if (realPathOf(dirname(root)) !== dirname(root))
    return `${dirname(root)} now leads through a symbolic link`;
  const open = user && writableFrom(dirname(root), user);
  if (open !== undefined) return `services can change ${open}: give it to root, with the mode 755`;
  const stats = unlessUnreadable(() => fs.lstatSync(root));
  if (stats === undefined) return undefined;
  if (!stats.isDirectory()) return `${root} is a symbolic link or a file: remove it`;
  return stats.uid === process.getuid?.() ? undefined : `${root} belongs to another user than the agent`;
}

/** The directory or a parent, if the user could replace its entries. */
function writableFrom(path: string, user: SystemUser): string | undefined {
  const { uid, gid, mode = 0 } = unlessUnreadable(() => fs.statSync(path)) ?? {};
  const isSticky = (mode & 0o1000) !== 0;
  if (uid === user.uid || (!isSticky && (mode & (gid === user.gid ? 0o022 : 0o002)) !== 0)) return path;
  return path === '/' ? undefined : writableFrom(dirname(path), user);
}

/**
 * For a root that neither this agent nor its cluster has used. Planted links or journals there would act as
 * root.
 */
export function refusalOfUnknownRoot(root: string, consent: string): string | undefined {
  const isIdentity = (name: string): boolean =>
    name.includes(basename(identityFileOf(root))) &&
    unlessUnreadable(() => fs.lstatSync(join(root, name)).isFile()) === true;
  // The marks of a pool, or an empty directory that others cannot write, as a removed disk has them.
  const isOwnDirectory = (name: string): boolean => {
    const stats = unlessUnreadable(() => fs.lstatSync(join(root, name)));
    if (stats?.isDirectory() !== true || stats.uid !== process.getuid?.()) return false;
    const isEmpty = (): boolean => unlessUnreadable(() => fs.readdirSync(join(root, name)).length) === 0;
    return name === marksName || ((stats.mode & 0o022) === 0 && isEmpty());
  };
  if (entriesIn(root).every((name) => isIdentity(name) || isOwnDirectory(name)) || fs.existsSync(consent))
    return undefined;
  return `${root} has files that this node has not written: move them away, or run \`touch ${consent}\` if only orion has written them`;
}

/** Checked before the first use. `others`: the roots of the other disks. */
export function refusalOfNewRoot(
  root: string,
  agentDirectory: string,
  others: readonly string[],
): string | undefined {
  const path = dirname(root);
  if (!fs.existsSync(path)) return `${path} does not exist`;
  if (path === '/' || (isWithin(path, systemDirectories) && !isWithin(path, ['/run/media'])))
    return `${path} is a directory of the system`;
  const absent = absentMountPointOf(root);
  if (absent !== undefined) return `/etc/fstab lists ${absent}, but nothing is mounted there`;
  const own = [agentDirectory, volumesDirectoryOf(agentDirectory)].map(realPathOf);
  const clash = [...own, ...others].find((one) => overlaps(one, root)) ?? daemonAbove(root);
  if (clash !== undefined) return `${root} overlaps ${clash}, which orion uses already`;
  const identity = identityFileOf(root);
  // A crash may have left the temporary file of the identity.
  const hasContent = entriesIn(root).some((name) => !name.includes(basename(identity)));
  return hasContent && !fs.existsSync(identity)
    ? `${root} has files, but no identity: move them away`
    : undefined;
}
