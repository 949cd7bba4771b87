// Helpers for obstacles and their hints, which depend on whether `orion start --protect` applies to a service.

import { nodeLabel } from '../../../model/data-facts.ts';
import { importLabel } from '../../../model/import-label.ts';
import type { Service } from '../../../model/objects.ts';
import { protectLabel } from '../../../model/volumes/conversion.ts';
import type { Obstacle } from '../../../protocol/api/apps.ts';

export const pending = (message: string): Obstacle => ({ kind: 'pending', message, isPassing: true });

export const addMachineHint = 'add a machine, with the line that `orion cluster invite` prints';

export const isProtected = ({ metadata }: Service): boolean => protectLabel in metadata.labels;

/** Whether it comes from a Compose file, and is not protected yet. No other import makes an app with `together`. */
export const isProtectable = (member: Service): boolean =>
  !isProtected(member) &&
  (nodeLabel in member.spec.placement.labels ||
    (member.spec.app !== undefined && importLabel in member.metadata.labels));
