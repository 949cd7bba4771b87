// Chooses the id of an app's user on this machine. That is the one which the leader has derived, unless the machine cannot have it:
// a container such as LXC maps only 65,536 ids, and a directory service or /etc/subuid may use any. The app then gets a spare one.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { spareIds } from '../../src/model/services/app-users.ts';
import { readOr } from '../../src/platform/process/proc-files.ts';
import { isKnownId } from './users.ts';

/** Whether a line of the file has a range with `id`. `at`: the field of its first id. The last field is its length. */
const isInRanges = (id: number, file: string, at: number): boolean =>
  readOr(file)
    .split('\n')
    .map((line) => line.trim().split(/[\s:]+/))
    .some((fields) => id >= Number(fields[at]) && id < Number(fields[at]) + Number(fields[2]));

const isFree = (id: number): boolean =>
  ['uid', 'gid'].every((kind) => {
    const map = `/proc/self/${kind}_map`;
    return (!fs.existsSync(map) || isInRanges(id, map, 0)) && !isInRanges(id, `/etc/sub${kind}`, 1);
  }) && !isKnownId(id);

/** `directory` has one for each id in use, and the link `for-WANTED` to that of a spare id. Throws if none is left. */
export function localIdOf(wanted: number, directory: string): number {
  const isUsed = (id: number): boolean => fs.existsSync(join(directory, String(id)));
  const link = join(directory, `for-${wanted}`);
  if (fs.existsSync(link)) return Number(fs.readlinkSync(link));
  if (isUsed(wanted) || isFree(wanted)) return wanted;
  for (let id: number = spareIds.from; id < spareIds.to; id += 1) {
    if (isUsed(id) || !isFree(id)) continue;
    fs.mkdirSync(join(directory, String(id)), { mode: 0o700 });
    fs.symlinkSync(String(id), link);
    return id;
  }
  throw new Error(
    `this machine cannot use the user id ${wanted}, and none from ${spareIds.from} to ${spareIds.to - 1} is free`,
  );
}
