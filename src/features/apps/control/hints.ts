// Parts that several obstacles share, and the origin of a service, on which their hints depend.

import type { Service } from '../../../model/objects.ts';
import type { Obstacle } from '../../../protocol/api/apps.ts';

export const pending = (message: string): Obstacle => ({ kind: 'pending', message, isPassing: true });

/** The label by which Compose apps of 0.3.0 stay on the node that has their files. */
export const nodeLabel = 'orion/node';

export const protectHint = 'run `orion start FILE --protect` in the directory of its Compose file';

export const addMachineHint = 'add a machine, with the line that `orion cluster invite` prints';

export const isProtected = ({ metadata }: Service): boolean => 'orion/protect' in metadata.labels;

/** Nothing records an import, but it gives each service its Compose name as an alias, unless that uses the network of the node. */
export const isProtectable = (member: Service): boolean =>
  !isProtected(member) &&
  (nodeLabel in member.spec.placement.labels ||
    (member.spec.app !== undefined &&
      (member.spec.container?.aliases ?? member.spec.container?.network) !== undefined));
