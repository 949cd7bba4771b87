// Removes hard links between thin kept data and a copy that is about to become the volume, where services
// would write through them.
//
// salvage.ts links a file before the transfer that removes it is committed, so after a failure the copy still
// has that file. Each transfer therefore leaves a mark in the entry until it has succeeded, and only marked
// entries are searched.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { entriesIn } from '../directories.ts';
import { changedName } from '../paths.ts';
import { Tree } from './tree.ts';
import type { Work } from './work.ts';

const prefix = 'linking.';

/** `digest`: of the generation that the transfer brings. A repetition of it thus removes the mark, too. */
export const linkMarkOf = (entry: string, digest: string): string => join(entry, prefix + digest);

/** Before the copy in `data` becomes the volume. It must have no backlog. */
export async function removeStaleLinks(entry: string, data: string, work: Work): Promise<void> {
  const marks = entriesIn(entry).filter((name) => name.startsWith(prefix));
  // A btrfs subvolume has inode numbers of its own, and no hard link leaves it.
  if (marks.length === 0 || fs.statSync(entry).dev !== fs.statSync(data).dev) return;
  const shared = new Set<bigint>();
  await eachLinked(data, work, (_, inode) => shared.add(inode));
  for (const name of [changedName, 'saved'])
    await eachLinked(join(entry, name), work, (path, inode) => shared.has(inode) && fs.unlinkSync(path));
  for (const mark of marks) fs.rmSync(join(entry, mark));
}

const eachLinked = (
  root: string,
  work: Work,
  visit: (path: Buffer, inode: bigint) => unknown,
): Promise<void> =>
  Tree.with(root, async (tree) => {
    const entries = tree.walk(new Set(), work, {
      onLinked: (path, inode) => void visit(tree.at(path), inode),
    });
    while (entries.next().done !== true) if (work.isDue) await work.yield();
  });
