// Keeps `original.stage` of converted volumes, which says whether the original may fill the volume again (N3 of
// src/model/volumes/conversion.ts).

import type { Service, Volume } from '../../model/objects.ts';
import { isJobMember } from '../../model/scheduling/app.ts';
import { resultOf } from '../../model/services/progress.ts';
import { adoptedLabel, isShown, provisionalLabel } from '../../model/volumes/conversion.ts';
import { usersOf } from '../../model/volumes/operations.ts';
import { hasWorked } from '../../model/volumes/returning.ts';
import type { Original } from '../../model/volumes/status-schema.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { withField } from '../../server/state/with-field.ts';

/** An app that stays longer has probably served its users, even if one of its services has never been ready. */
const tryMsMax = 30 * 60_000;

const inputsOfVolume = ({ status }: Volume): unknown => [status.usedBy, status.original?.stage];
const inputsOfService = ({ metadata, status }: Service): unknown => [
  resultOf(status.conditions),
  provisionalLabel in metadata.labels,
];

/** Call it after `usedBy` has been derived. */
export function followStages(overlay: Overlay): void {
  if (overlay.level < 6) return;
  if (!overlay.changes('volume', inputsOfVolume) && !overlay.changes('service', inputsOfService)) return;
  for (const volume of overlay.volumes()) {
    const { original } = volume.status;
    if (original === undefined) continue;
    const stage = stageOf(overlay, volume, original);
    if (stage !== original.stage)
      overlay.put('volume', withOriginal(volume, withField(original, 'stage', stage)));
  }
}

function stageOf(overlay: Overlay, volume: Volume, original: Original): Original['stage'] {
  const { usedBy, node } = volume.status;
  if (usedBy.length > 0) {
    if (original.stage === undefined) return undefined;
    const services = usersOf([volume], overlay).filter((one) => !isJobMember(one));
    // One ready service may have taken a user's writes. Only an adoption, which waits for all, returns to Compose from there by itself.
    const hasServed = (one: Service): boolean =>
      !(adoptedLabel in one.metadata.labels) && hasWorked([one], overlay);
    return hasWorked(services, overlay) || services.some(hasServed) ? undefined : 'tried';
  }
  const formers = overlay.before('volume', volume.metadata.name)?.status.usedBy ?? [];
  if (formers.length === 0) return original.stage;
  // The path now gets the files of the volume, if they are on its node (H5 of agent/volumes/host-paths/host-paths.ts).
  if (isShown(original)) return node === original.node ? 'returned' : undefined;
  const hasStayed = formers.some((name) => {
    const { createdAt = overlay.time } = overlay.before('service', name)?.metadata ?? {};
    return Date.parse(overlay.time) - Date.parse(createdAt) > tryMsMax;
  });
  return hasStayed ? undefined : original.stage;
}

/** `volume` at the commit of its operation. A restore or an import is the user's choice of data, and may have read the original again. */
export function withOtherData({ time, level }: Overlay, volume: Volume): Volume {
  const { original, operation, usedBy } = volume.status;
  if (level < 6 || original === undefined || operation?.source === undefined) return volume;
  const { source, to } = operation;
  const isOfOriginal =
    source.kind === 'path'
      ? original.source.kind === 'path' && original.source.path === source.path
      : source.kind === 'docker' && original.source.kind === 'docker' && usedBy.length === 0;
  const read = isOfOriginal &&
    to === original.node && { readAt: time, ...(source.kind === 'docker' && { source }) };
  return withOriginal(volume, { ...withField(original, 'stage', undefined), ...read });
}

const withOriginal = (volume: Volume, original: Original): Volume => ({
  ...volume,
  status: { ...volume.status, original },
});
