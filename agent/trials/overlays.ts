// Gives a trial data that it may change, at the cost of its changes: an overlay on a directory that is only read.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { readOr } from '../../src/platform/process/proc-files.ts';
import { quickTool, tryRun, tryRunSync } from '../../src/platform/process/run.ts';
import { traitsOf } from '../file-systems/traits.ts';
import { mountsWithin } from '../mounts/mount-points.ts';

/** With these, a renamed directory and a change of owners copy no file. */
const cheapChanges = ',redirect_dir=on,metacopy=on';
/** The changes need not survive a crash, so the overlay skips syncs. From Linux 5.10 on. */
const noSyncs = ',volatile';

/**
 * False in a user namespace, such as an unprivileged LXC guest. An overlay there must keep its marks in user attributes, or it mounts but
 * cannot remove a directory. It then lacks `cheapChanges`, and refuses to rename a directory of the original.
 */
export const hasFullOverlays = (): boolean =>
  /^\s*0\s+0\s+4294967295\s*$|^$/.test(readOr('/proc/self/uid_map'));

/** `data`: a result of `placeVolume`. Returns false, and leaves it absent, without root or on a file system that cannot be used. */
export async function mountOverlay(lower: string, data: string): Promise<boolean> {
  const cwd = dirname(data);
  if (process.getuid?.() !== 0 || !traitsOf(cwd).holdsOverlays) return false;
  const upper = join(cwd, 'upper');
  for (const path of [data, upper, join(cwd, 'work')]) fs.mkdirSync(path, 0o700);
  // The root of an overlay shows the owner and the mode of its upper directory.
  const { uid, gid, mode } = fs.statSync(lower);
  fs.chownSync(upper, uid, gid);
  fs.chmodSync(upper, mode);
  fs.symlinkSync(lower, join(cwd, 'lower')); // The options cannot name every path.
  const choices = hasFullOverlays()
    ? [cheapChanges + noSyncs, cheapChanges, '']
    : [`,userxattr${noSyncs}`, ',userxattr'];
  for (const more of choices) {
    const options = `lowerdir=lower,upperdir=upper,workdir=work,nodev${more}`;
    const { error } = await tryRun(['mount', '-t', 'overlay', '-o', options, 'overlay', data], {
      ...quickTool,
      cwd,
    });
    if (error === undefined) return true;
  }
  fs.rmdirSync(data);
  return false;
}

/** Precedes the removal of the directory of a trial, also one that an earlier agent has left. */
export function unmountOverlays(directory: string): void {
  for (const point of mountsWithin(directory))
    if (/^\/volumes\/[^/]+\/data$/.test(point.slice(directory.length)))
      tryRunSync(['umount', '--lazy', '--types', 'overlay', point], quickTool);
}
