// The fields of a status that only reads have. Watches lack them, so the UIs poll them (live/status-feed.ts).

import type { BackupTarget, OrionObject, Repository, Volume } from '../../model/objects.ts';
import type { liveStatusShape } from '../../model/volumes/status-schema.ts';

export type Polled = Volume | Repository | BackupTarget;

/** The compiler reports a field that is missing here. */
function liveStatusOf({
  status,
}: Volume): Record<keyof typeof liveStatusShape, unknown> & Partial<Volume['status']> {
  const { asOf, copies, disk, sizeBytes, usedPercent, losesNothing, bytesPerDay, pause, progress } = status;
  const { groupedWith, outage, heldBack, failover, lost, warnings, isCatchingUp } = status;
  const ofData = { asOf, copies, disk, sizeBytes, usedPercent, losesNothing, bytesPerDay, pause, progress };
  return { ...ofData, groupedWith, outage, heldBack, failover, lost, warnings, isCatchingUp };
}

/** `object` with the live status of `source`, unless that is another object, or a volume in another epoch. */
export function withLiveStatus(object: OrionObject, source: OrionObject | undefined): OrionObject {
  if (source?.metadata.uid !== object.metadata.uid) return object;
  if (object.kind === 'Volume' && source.kind === 'Volume' && source.status.epoch === object.status.epoch)
    return { ...object, status: { ...object.status, ...liveStatusOf(source) } };
  if (object.kind === 'Repository' && source.kind === 'Repository')
    return { ...object, status: { ...object.status, poll: source.status.poll } };
  if (object.kind === 'BackupTarget' && source.kind === 'BackupTarget')
    return { ...object, status: { ...object.status, sheetProblem: source.status.sheetProblem } };
  return object;
}
