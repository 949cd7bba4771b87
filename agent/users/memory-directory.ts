// With `--run-as`, the lease, guard and event-loop files are in a directory of root: in /dev/shm itself, a service could plant links under their
// names. An agent without the flag keeps them there, so they are moved at the conversion.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { removeTreeSync } from '../../src/platform/fs/remove-tree.ts';
import { takeDirectory, takeTree } from './ownership.ts';
import type { SystemUser } from './users.ts';

const memory = '/dev/shm';

export const memoryDirectoryOf = (agentId: string): string => join(memory, `orion-agent-${agentId}`);

const filesInMemory = (): readonly fs.Dirent[] =>
  fs.readdirSync(memory, { withFileTypes: true }).filter((entry) => entry.isFile());

/** Returns its path. */
export function openMemoryDirectory(agentId: string, user: SystemUser): string {
  const directory = memoryDirectoryOf(agentId);
  const isNew = fs.lstatSync(directory, { throwIfNoEntry: false })?.uid !== 0;
  takeDirectory(directory, { mode: 0o711, gid: user.gid });
  if (!isNew) return directory;
  for (const name of fs.readdirSync(directory)) removeTreeSync(join(directory, name));
  // Services keep their event-loop file open, so it can move.
  for (const { name } of filesInMemory()) {
    if (name !== `orion-lease-${agentId}` && !name.startsWith(`orion-lag-${agentId}-`)) continue;
    fs.renameSync(join(memory, name), join(directory, name));
    takeTree(join(directory, name), 0o600);
  }
  return directory;
}

/** Ends the guards that an agent without the flag started. Call once their successors run: the old ones see no lease any more. */
export function endOldGuards(agentId: string): void {
  for (const { name } of filesInMemory()) {
    if (!name.startsWith(`orion-lease-${agentId}-`)) continue;
    try {
      fs.unlinkSync(join(memory, name));
    } catch {
      // The guard has ended by itself.
    }
  }
}
