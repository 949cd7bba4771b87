// Keeps the data of a privileged service or job (src/server/state/privileged.ts) from developers after that
// service is gone, by marking its volume with `needsAdmin`.
//
// K1. A volume gets `needsAdmin` when its last privileged user leaves it, and so does a volume that is
//     restored from a protected one, or from an earlier one, whose users are unknown. This also happens in an
//     insecure cluster, which may be secured later.
// K2. Whatever mounts such a volume is privileged, so only an admin can add a mount. That ends the mark, and
//     the users decide again. The revert of a failed rollout adds no mount.

import type { Volume } from '../../model/objects.ts';
import { isGood } from '../../model/services/revert.ts';
import { mountsVolume } from '../../model/services/volumes.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { Privileges } from '../../server/state/privileged.ts';
import { rowsOf } from '../../server/state/rows.ts';
import type { View } from '../../server/state/view.ts';
import { withField } from '../../server/state/with-field.ts';

function mark(overlay: Overlay, volume: Volume, needsAdmin: true | undefined): Volume {
  if (volume.status.needsAdmin === needsAdmin) return volume;
  const marked = { ...volume, status: withField(volume.status, 'needsAdmin', needsAdmin) };
  overlay.put('volume', marked);
  return marked;
}

/** Call it after `usedBy` has been derived. */
export function protectLeftVolumes(overlay: Overlay, before: View): void {
  if (!overlay.changes('volume', ({ status }) => status.usedBy)) return;
  const [earlier, now] = [Privileges.ifSecure(rowsOf(before)), Privileges.ifSecure(overlay)];
  const left: Volume[] = [];
  for (const volume of overlay.volumes()) {
    const { usedBy } = volume.status;
    const users = overlay.before('volume', volume.metadata.name)?.status.usedBy ?? [];
    const isAdded = (user: string): boolean =>
      !users.includes(user) &&
      !mountsVolume(before.revisionsOf(user).findLast(isGood)?.spec ?? {}, volume.metadata.name);
    if (usedBy.some(isAdded)) mark(overlay, volume, undefined); // K2
    else if (earlier.protectionOfNamed(users.filter((name) => !usedBy.includes(name)))) left.push(volume);
  }
  for (const volume of left.filter(({ status }) => now.protectionOfNamed(status.usedBy) === undefined))
    mark(overlay, volume, true); // K1
}

/**
 * Marks a volume that is restored from protected data (K1), and returns it as it is stored. `from`: the
 * volume whose history fills it.
 */
export function withRoleOfSource(
  overlay: Overlay,
  volume: Volume,
  { from, isOfEarlier }: { readonly from: string | undefined; readonly isOfEarlier: boolean },
): Volume {
  if (from === undefined) return volume;
  const isProtected =
    (isOfEarlier && volume.status.usedBy.length === 0) ||
    (from !== volume.metadata.name && Privileges.ifSecure(overlay).protectionOfVolumes([from]) !== undefined);
  return isProtected ? mark(overlay, volume, true) : volume;
}
