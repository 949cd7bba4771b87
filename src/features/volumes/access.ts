// The role checks of the routes that read or restore a volume's data. That data needs the same role as the
// services that write it, so a developer cannot read what a privileged service has stored.

import type { FastifyRequest } from 'fastify';
import type { IncomingMessage } from 'node:http';
import type { Writable } from 'node:stream';
import { OrionError } from '../../lib/errors.ts';
import type { Volume } from '../../model/objects.ts';
import { renderReason } from '../../model/refusals/reason.ts';
import { isWhole } from '../../model/volumes/history.ts';
import { restrictedRoleOf } from '../../server/api/callers.ts';
import type { ApiContext } from '../../server/api/context.ts';
import { viewerOf } from '../../server/api/resources/visible.ts';
import { Privileges } from '../../server/state/privileged.ts';
import type { View } from '../../server/state/view.ts';
import type { Restorable } from './history.ts';

function protectionOfVolume(view: View, { metadata }: Volume): string | undefined {
  const protection = Privileges.in(view).protectionOfVolumes([metadata.name]);
  return protection && renderReason(protection);
}

/** Throws FORBIDDEN for a developer if a privileged service or job mounts it, or has left it. */
export function assertUnprotected(
  view: View,
  request: Parameters<typeof restrictedRoleOf>[0],
  volume: Volume,
): void {
  const protection = restrictedRoleOf(request) && protectionOfVolume(view, volume);
  if (protection !== undefined) throw new OrionError('FORBIDDEN', protection);
}

/** Like {@link assertUnprotected}, for a transfer: it also cuts `output` if the volume becomes protected. */
export function assertStaysUnprotected(
  { roleChecks, unredactedView }: ApiContext,
  request: IncomingMessage,
  output: Writable,
  volume: Volume,
): void {
  roleChecks.enforce(request, output, () => protectionOfVolume(unredactedView, volume));
}

/** Throws FORBIDDEN for a developer if the entry is of an earlier volume. Nothing shows whether its services were privileged. */
export function assertOwnEntry(
  request: Parameters<typeof restrictedRoleOf>[0],
  { metadata: { name, uid } }: Volume,
  entry: { readonly id: string; readonly uid: string },
): void {
  if (entry.uid !== uid && restrictedRoleOf(request) !== undefined)
    throw new OrionError(
      'FORBIDDEN',
      `The entry ${entry.id} is of an earlier volume named "${name}". This needs the role admin.`,
    );
}

/** The part of a restore that keeps the data of an earlier volume from developers (K1 of apply-protection.ts). */
export const earlierVolumeField = (
  restored: readonly { readonly volume: Volume; readonly entry: { readonly uid: string } }[],
): { readonly isOfEarlier?: true } =>
  restored.some(({ volume, entry }) => entry.uid !== volume.metadata.uid) ? { isOfEarlier: true } : {};

/** Hides the names of replaced files from a caller who may not list the volume. */
export function visibleEntries(
  view: View,
  request: FastifyRequest,
  { metadata }: Volume,
  entries: readonly Restorable[],
): readonly Restorable[] {
  const { role } = viewerOf(request.raw);
  if (role === 'admin') return entries;
  const mayList =
    role === 'developer' && Privileges.in(view).protectionOfVolumes([metadata.name]) === undefined;
  return Array.from(entries, (entry) =>
    isWhole(entry) || (mayList && entry.uid === metadata.uid) ? entry : { ...entry, only: 'some files' },
  );
}
