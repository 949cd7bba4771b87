// The NFS and CIFS shares that this machine has mounted, with their servers. Reading them touches no share.

import { shareServerOf } from '../../model/network/needs.ts';
import type { MountedShare } from '../../protocol/agent/paths.ts';
import { readOr } from '../process/proc-files.ts';
import { unescaped } from './mount-table.ts';

/** Parses `/proc/self/mounts`, whose options have the address to which a name was resolved. */
export const readMountedShares = (mounts = readOr('/proc/self/mounts')): MountedShare[] =>
  mounts.split('\n').flatMap((line) => {
    const [device = '', point = '', type = '', options] = line.split(' ');
    return /^(?:nfs4?|cifs|smb3)$/.test(type)
      ? { point: unescaped(point), type, host: shareServerOf({ type, device, options }) }
      : [];
  });
