// Judges the copies that the agents report.

import type { Volume } from '../../../model/objects.ts';
import type { VolumeGroup } from '../../../model/volumes/groups.ts';
import { policyOf } from '../../../model/volumes/policy.ts';
import type { View } from '../../state/view.ts';
import { copyIn, directoryIn, type VolumeStates } from './states.ts';

/** All that decisions about volumes depend on. */
export interface VolumeFacts {
  readonly view: View;
  readonly states: VolumeStates;
  readonly wallMs: number;
}

export const isCopied = ({ spec }: Volume): boolean => policyOf(spec).copies > 0;

/** Whether the owner is connected, and has each volume in its current epoch. */
export function isServed({ node, volumes }: VolumeGroup, states: VolumeStates): boolean {
  const state = states.current.get(node);
  return volumes.every(({ metadata, status }) => directoryIn(state, metadata)?.epoch === status.epoch);
}

/** Whether `node` is connected, and has a copy from the current epoch of each volume that is copied. */
export function hasCurrentCopy({ volumes }: VolumeGroup, node: string, states: VolumeStates): boolean {
  const state = states.current.get(node);
  return volumes
    .filter(isCopied)
    .every(({ metadata, status }) => copyIn(state, metadata)?.epoch === status.epoch);
}
