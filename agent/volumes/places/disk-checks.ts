// Decides whether a directory may be the root of a named disk. Developers may have written there before it became one.

import * as fs from 'node:fs';
import { basename, dirname } from 'node:path';
import { isWithin } from '../../../src/model/security/privileges.ts';
import { absentMountPointOf } from '../../mounts/mount-points.ts';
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

/** Before each use. */
export function refusalOfRoot(root: string): string | undefined {
  if (realPathOf(dirname(root)) !== dirname(root))
    return `${dirname(root)} now leads through a symbolic link`;
  const stats = unlessUnreadable(() => fs.lstatSync(root));
  if (stats === undefined) return undefined;
  if (!stats.isDirectory()) return `${root} is a symbolic link or a file: remove it`;
  return stats.uid === process.getuid?.() ? undefined : `${root} belongs to another user than the agent`;
}

/** Before the first use. `others`: the roots of the other disks. */
export function refusalOfNew(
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
