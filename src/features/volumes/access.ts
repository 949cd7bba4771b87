// Finds the volume that a request names, and guards its data like the files of its services.

import { OrionError } from '../../lib/errors.ts';
import type { Volume } from '../../model/objects.ts';
import { renderReason } from '../../model/refusals/reason.ts';
import { restrictedRoleOf } from '../../server/api/callers.ts';
import { absent } from '../../server/api/resources/reading.ts';
import { Privileges } from '../../server/state/privileged.ts';
import type { View } from '../../server/state/view.ts';

/** Throws NOT_FOUND. */
export function volumeNamed(view: View, name: string): Volume {
  const volume = view.table('volume').get(name);
  if (volume === undefined) throw absent('volumes', name);
  return volume;
}

/** Throws FORBIDDEN for a developer if a privileged service or job mounts it. */
export function assertUnprotected(
  view: View,
  request: Parameters<typeof restrictedRoleOf>[0],
  { metadata }: Volume,
): void {
  const protection = restrictedRoleOf(request) && Privileges.in(view).protectionOfVolumes([metadata.name]);
  if (protection !== undefined) throw new OrionError('FORBIDDEN', renderReason(protection));
}
