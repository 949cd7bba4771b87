// Whether a path of this machine is on a file system that other machines can mount too.

import { locate } from './locate.ts';

/** Long enough for autofs to mount a share of a server whose disks sleep. */
export const networkTimeoutMs = 30_000;

/** Follows symbolic links. False for a path that is missing, and for one whose file system does not respond. */
export async function isOnNetworkFileSystem(path: string): Promise<boolean> {
  const location = await locate(path, { timeoutMs: networkTimeoutMs });
  return location.kind === 'found' && location.isOnNetwork;
}
