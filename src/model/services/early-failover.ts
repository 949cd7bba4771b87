// Early failover: the replicas that are replaced as soon as their machine is unreachable, before its node is down.

import type { Assignment, Node, Service } from '../objects.ts';
import { dataMountsOf, sharesData } from './binding.ts';
import { isEnded, isHeld, isLive } from './replica.ts';
import { volumeNamesOf } from './volumes.ts';

/** Of the condition `Ready`, while the node's state is `unknown`. */
export const unreachableReason = 'Unreachable';

export const isUnreachable = ({ status }: Node): boolean =>
  status.conditions.some(({ type, reason }) => type === 'Ready' && reason === unreachableReason);

/** The replica may still run behind a partition, so both its own revision and the current one must allow a second copy. */
export function failsOverEarly(replica: Assignment, service: Service | undefined): boolean {
  const { workload, onIsolation, serviceUid } = replica.spec;
  if (service?.metadata.uid !== serviceUid) return false; // such as an attempt of a job
  if (!isLive(replica) || isEnded(replica) || isHeld(replica)) return false;
  if (onIsolation === 'stop' || service.spec.onIsolation === 'stop') return false;
  if (service.spec.everyNode === true || sharesData(service, replica)) return false;
  return [workload, service.spec].every(
    (spec) =>
      spec.restart !== 'never' &&
      spec.app === undefined &&
      dataMountsOf(spec).length + volumeNamesOf(spec).length === 0,
  );
}
