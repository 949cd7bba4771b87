// Accepts volumes as they are: those that their owner holds back (control/faults.ts), and those with losses (src/model/volumes/losses.ts).

import type { ApplyResult } from '../../model/command.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { type CommandOf, refused } from '../../server/state/apply/validate.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { withField } from '../../server/state/with-field.ts';
import { commitEpoch } from './apply-epoch.ts';

/** The new epoch begins with the owner's directory, so the holders take its next copy, whatever they have. */
export function acceptVolumes(overlay: Overlay, { volumes }: CommandOf<'volume.accept'>): ApplyResult {
  for (const { name, uid, epoch, directoryEpoch } of volumes) {
    const volume = overlay.get('volume', name);
    if (volume?.metadata.uid !== uid || volume.status.epoch !== epoch)
      return refused('CONFLICT', ['volume-changed', name]);
    const { node = '', operation } = volume.status;
    if (operation !== undefined) return refused('CONFLICT', ['volume-busy', name, operation.kind]);
    commitEpoch(overlay, volume, { node, origin: { kind: 'directory', epoch: directoryEpoch } });
    const message = `it continues with the files on ${node}, which replace its copies`;
    recordEvent(overlay, {
      regarding: { kind: 'Volume', name, uid },
      type: 'Warning',
      reason: 'VolumeAccepted',
      message,
      source: 'scheduler',
    });
  }
  return { kind: 'done' };
}

/** From now on, the usual retention applies to the backups from before. */
export function acceptLosses(
  overlay: Overlay,
  { name, uid, epoch }: CommandOf<'volume.acceptLosses'>,
): ApplyResult {
  const volume = overlay.get('volume', name);
  if (volume?.metadata.uid !== uid || volume.status.epoch !== epoch)
    return refused('CONFLICT', ['volume-changed', name]);
  const { losses: _losses, backup, ...status } = volume.status;
  overlay.put('volume', {
    ...volume,
    status: { ...status, ...(backup && { backup: withField(backup, 'collapse', undefined) }) },
  });
  recordEvent(overlay, {
    regarding: { kind: 'Volume', name, uid },
    type: 'Normal',
    reason: 'VolumeAccepted',
    message: 'its data is accepted as it is, so the backups from before its losses expire as usual',
    source: 'scheduler',
  });
  return { kind: 'done' };
}
