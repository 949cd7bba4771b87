// Releases volumes that their owner holds back (src/features/volumes/control/faults.ts).

import type { ApplyResult } from '../../model/command.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { type CommandOf, refused } from '../../server/state/apply/validate.ts';
import type { Overlay } from '../../server/state/overlay.ts';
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
