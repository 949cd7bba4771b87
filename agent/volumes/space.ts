// The capacity of this node for copies, by which the leader chooses holders.

import { statfs } from 'node:fs/promises';
import { copierLimits } from './copier/limits.ts';
import { isDiskMissing, volumesDirectoryOf } from './paths.ts';

/** The free bytes of the volumes' disk, less the reserve that the copier keeps. Negative: it refuses copies. */
export async function spareBytesIn(agentDirectory: string): Promise<number> {
  const volumes = volumesDirectoryOf(agentDirectory);
  if (process.platform !== 'linux' || isDiskMissing(volumes)) return -1;
  const { bavail, blocks, bsize } = await statfs(volumes).catch(() => statfs(agentDirectory));
  const reserve = Math.min(copierLimits.reserveBytes, blocks * bsize * copierLimits.reserveShare);
  return Math.floor(bavail * bsize - reserve);
}
