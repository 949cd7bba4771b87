// Copies the files of an image into a directory that services may change meanwhile, with reflinks where there
// are any.
//
// Each entry is created in an open directory, and then changed only through its descriptor. So no link that a
// service puts there is followed. Hard links become separate files. Extended attributes and FIFOs are left
// out.

import * as fs from 'node:fs';
import { handlePath } from './copier/tree.ts';

const { COPYFILE_FICLONE, O_CREAT, O_DIRECTORY, O_EXCL, O_NOFOLLOW, O_WRONLY } = fs.constants;

export const pathIn = (directory: string | Buffer, name: Buffer): Buffer =>
  Buffer.concat([Buffer.from(directory), Buffer.from('/'), name]);

/**
 * Only the agent can reach `from`, and no service can replace a parent in `to`. `use` gets a path of a
 * directory once that is complete.
 */
export async function clone(
  from: string | Buffer,
  to: string | Buffer,
  use?: (directory: string) => Promise<void>,
): Promise<void> {
  const stats = await fs.promises.lstat(from);
  if (stats.isSymbolicLink()) {
    await fs.promises.symlink(await fs.promises.readlink(from, 'buffer'), to);
    return fs.promises.lchown(to, stats.uid, stats.gid);
  }
  if (stats.isDirectory()) await fs.promises.mkdir(to, 0o700);
  else if (!stats.isFile()) return;
  const flags = stats.isFile() ? O_WRONLY | O_CREAT | O_EXCL : O_DIRECTORY | O_NOFOLLOW;
  const handle = await fs.promises.open(to, flags, 0o600);
  try {
    const path = handlePath(handle.fd);
    if (stats.isFile()) await fs.promises.copyFile(from, path, COPYFILE_FICLONE);
    else
      for (const name of await fs.promises.readdir(from, 'buffer'))
        await clone(pathIn(from, name), pathIn(path, name));
    await handle.chown(stats.uid, stats.gid);
    await handle.chmod(stats.mode);
    await handle.utimes(stats.atime, stats.mtime);
    await use?.(path);
  } finally {
    await handle.close();
  }
}
