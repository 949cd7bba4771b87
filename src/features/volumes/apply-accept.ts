// Releases volumes that their owner holds back (src/server/control/volumes/faults.ts).

import type { CommandResult } from '../../model/command.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { type CommandOf, refused } from '../../server/state/apply/validate.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { commitEpoch } from './apply-epoch.ts';

/** The new epoch begins with the owner's directory, so the holders take its next copy, whatever they have. */
export function acceptVolumes(overlay: Overlay, { volumes }: CommandOf<'volume.accept'>): CommandResult {
  for (const { name, uid, epoch, directoryEpoch } of volumes) {
    const volume = overlay.get('volume', name);
    if (volume?.metadata.uid !== uid || volume.status.epoch !== epoch)
      return refused('CONFLICT', `The volume "${name}" has changed: see \`orion describe volume ${name}\`.`);
    const { node = '', operation } = volume.status;
    if (operation !== undefined)
      return refused('CONFLICT', `The ${operation.kind} of the volume "${name}" has not ended: wait for it.`);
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
