// Refuses a cluster from before the previous release (src/model/level.ts, L5).

import { OrionError } from '../../lib/errors.ts';
import { firstLevel, oldestLevel, oldestRelease } from '../../model/level.ts';
import { version } from '../../model/version.ts';
import type { ClusterView } from '../../protocol/api/api.ts';

/** Undefined for a recent cluster. It goes by the build of the peer that has responded, which is known before a peer has any state. */
export function olderClusterError({ level }: Pick<ClusterView, 'level'>): OrionError | undefined {
  if ((level?.supported ?? firstLevel) >= oldestLevel) return undefined;
  return new OrionError(
    'LEVEL_TOO_LOW',
    `This cluster runs a release before ${oldestRelease}, which orion ${version} does not support. Use the orion of its own release, and upgrade it to ${oldestRelease}.`,
  );
}
