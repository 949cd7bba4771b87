// Parts that several obstacles share, and the origin of a service, on which their hints depend.

import { nodeLabel } from '../../../model/data-facts.ts';
import { importLabel } from '../../../model/metadata.ts';
import type { Service } from '../../../model/objects.ts';
import { protectLabel } from '../../../model/volumes/conversion.ts';
import type { Obstacle } from '../../../protocol/api/apps.ts';

export const pending = (message: string): Obstacle => ({ kind: 'pending', message, isPassing: true });

export const addMachineHint = 'add a machine, with the line that `orion cluster invite` prints';

export const isProtected = ({ metadata }: Service): boolean => protectLabel in metadata.labels;

/** Of the imported files, only Compose files make apps with `together`. */
export const isProtectable = (member: Service): boolean =>
  !isProtected(member) &&
  (nodeLabel in member.spec.placement.labels ||
    (member.spec.app !== undefined && importLabel in member.metadata.labels));
