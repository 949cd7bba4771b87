// A directory in memory, for what an owner must record while its disks take nothing. The agent and its copier
// share it until a reboot.

import { hash128 } from '../../../src/lib/hash.ts';

/** Create it with `makePrivate`. */
export const memoryDirectoryOf = (agentDirectory: string): string =>
  `/dev/shm/orion-volumes-${hash128(agentDirectory)}`;
