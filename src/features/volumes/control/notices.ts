// The damage and the collapses that agents report, and the events that follow from them.

import type { Volume } from '../../../model/objects.ts';
import type { VolumeGroup } from '../../../model/volumes/groups.ts';
import type { VolumeNotice } from '../../../protocol/agent/volume-orders.ts';
import { copyLimits } from '../limits.ts';
import { volumeEpoch, type VolumeFacts, type VolumeStep } from './copies.ts';
import type { VolumeStates } from './states.ts';

/** Those of connected nodes. */
const noticesOf = ({ metadata }: Volume, states: VolumeStates): readonly VolumeNotice[] =>
  [...states.current.values()].flatMap(({ notices = [] }) =>
    notices.filter(({ uid }) => uid === metadata.uid),
  );

export const damageOf = (volume: Volume, states: VolumeStates): VolumeNotice | undefined =>
  noticesOf(volume, states).find(({ kind }) => kind === 'damage');

export function noticeSteps({ volumes }: VolumeGroup, { states }: VolumeFacts): readonly VolumeStep[] {
  return volumes.flatMap((volume) =>
    noticesOf(volume, states)
      .slice(0, copyLimits.noticesMax)
      .filter(({ id }) => volume.status.announced?.includes(id) !== true)
      .map(({ id, kind, message }): VolumeStep => {
        const reason = kind === 'collapse' ? 'VolumeCollapsed' : 'VolumeDamaged';
        return { kind: 'volume.announce', volume: volumeEpoch(volume), id, reason, message };
      }),
  );
}
