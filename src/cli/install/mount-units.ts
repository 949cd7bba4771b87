// Orders a unit after the mounts of its data. systemd does not wait for a mount with `nofail` otherwise.
//
// Why not `RequiresMountsFor=`: a missing disk would keep the daemon from starting, and an unmount would stop it. `WantsMountsFor=`
// needs systemd 256. `After=` waits only for a mount that is being started, and may name one that does not exist.

import { existsSync, realpathSync } from 'node:fs';
import { dirname } from 'node:path';
import { ownMountPoints } from '../../../agent/mounts/mount-points.ts';
import { isWithin } from '../../model/security/privileges.ts';

/** Longer names are not valid. */
const unitNameCharsMax = 255;

/** A section for each directory above these paths, the paths themselves, and the present mount points below them. */
export function afterMountsOf(paths: readonly string[], mountPoints = ownMountPoints()): string {
  const all = paths.flatMap((path) => (existsSync(path) ? [path, realpathSync(path)] : [path]));
  const below = [...mountPoints].filter((point) => isWithin(point, all));
  const names = [...new Set([...all.flatMap(withParents), ...below.toSorted()].map(mountUnitOf))];
  return `\n[Unit]\nAfter=${names.filter(({ length }) => length <= unitNameCharsMax).join(' ')}\n`;
}

const withParents = (path: string): readonly string[] =>
  path === '/' ? [] : [...withParents(dirname(path)), path];

/** As `systemd-escape --path --suffix=mount`. */
function mountUnitOf(path: string): string {
  const bytes = Buffer.from(path.replaceAll(/^\/|\/$/g, '')).toString('latin1');
  return `${bytes.replaceAll(/^\.|[^\w:./]/g, hex).replaceAll('/', '-')}.mount`;
}

const hex = (char: string): string => `\\x${char.charCodeAt(0).toString(16).padStart(2, '0')}`;
