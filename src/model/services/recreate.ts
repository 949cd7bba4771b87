// Replicas that must not run at the same time: those of `strategy: recreate`, those that use the same data (binding.ts) or the ports
// of one network, and a held replica and its predecessors. Apply and the controllers use the same functions, so that they agree.

import type { Assignment, Node, Service, ServiceSpec } from '../objects.ts';
import { misfitOfCapacity, freeCapacityOf } from '../scheduling/fit.ts';
import { dataMountsOf, sharesData } from './binding.ts';
import { sharesPorts } from './container-options.ts';
import { isHeld, isReserving } from './replica.ts';
import { volumeNamesOf, writesVolume } from './volumes.ts';
import { leasedBy } from './written-data.ts';

export const isRecreated = (service: Service | undefined): boolean =>
  service?.spec.rollout?.strategy === 'recreate';

/** Whether a replica stops before the one that replaces it starts. */
export const runsAlone = (service: Service): boolean =>
  isRecreated(service) || service.spec.rollout?.surge === 0;

/**
 * The replicas that must exit before replica `index` of `service` may start. `siblings`: all assignments with
 * its service name. A replica on a down node is not waited for, because its agent stops it before starting
 * another one.
 */
export function mustEndFirst(
  service: Service,
  index: number,
  siblings: readonly Assignment[],
): readonly Assignment[] {
  const { metadata, spec, status } = service;
  if (!isRecreated(service)) {
    if ((spec.mounts ?? spec.volumes ?? spec.image ?? spec.source) === undefined) return [];
    const isPredecessor = (row: Assignment): boolean =>
      row.spec.index === index && (sharesData(service, row) || holdsPorts(service, row));
    return siblings.filter(
      (row) => isReserving(row) && (isPredecessor(row) || isSurplusWriter(service, row)),
    );
  }
  return siblings.filter(
    (row) =>
      isReserving(row) &&
      (row.spec.serviceUid !== metadata.uid ||
        row.spec.revision !== status.revision ||
        row.spec.index === index),
  );
}

/** A running replica of the current revision does not count: its successor is on another node. */
const holdsPorts = ({ spec, status }: Service, row: Assignment): boolean =>
  sharesPorts(spec) &&
  sharesPorts(row.spec.workload) &&
  !isHeld(row) &&
  (row.spec.revision !== status.revision || row.spec.desired === 'stopped');

/** The only replica of a service starts after all others that write to its volumes, such as those of a revision that had several. */
const isSurplusWriter = ({ spec }: Service, row: Assignment): boolean =>
  spec.replicas === 1 &&
  row.spec.index > 0 &&
  !isHeld(row) &&
  volumeNamesOf(spec).some((name) => writesVolume(spec, name) && writesVolume(row.spec.workload, name));

/** The replicas that must exit before `held` is released. */
export function predecessorsOf(
  service: Service,
  held: Assignment,
  siblings: readonly Assignment[],
): readonly Assignment[] {
  const { index } = held.spec;
  const others = siblings.filter((row) => !isHeld(row));
  return isRecreated(service)
    ? mustEndFirst(service, index, others)
    : others.filter((row) => isReserving(row) && (row.spec.index === index || isSurplusWriter(service, row)));
}

/** Among `replicas`, one of a deleted service or job that may still write to the data of `service`, as after a rename. */
export const formerWriter = (
  service: Service,
  replicas: readonly Assignment[],
  serviceOf: (name: string) => Service | undefined,
): Assignment | undefined =>
  replicas.find(
    (row) =>
      row.spec.desired === 'stopped' &&
      isReserving(row) &&
      serviceOf(row.spec.service) === undefined &&
      (commonData(service.spec, row.spec.workload) !== undefined || holdsLeaseOf(service, row)),
  );

const holdsLeaseOf = (service: Service, { spec }: Assignment): boolean =>
  (spec.shareLease ?? spec.workload.container?.lan) !== undefined &&
  leasedBy(spec.workload).some((one) => leasedBy(service.spec).includes(one));

type Storage = Pick<ServiceSpec, 'mounts' | 'volumes'>;

/** The first directory or volume to which both write. */
export function commonData(one: Storage, other: Storage): string | undefined {
  const written = dataMountsOf(other);
  const volume = volumeNamesOf(one).find((name) => writesVolume(one, name) && writesVolume(other, name));
  return dataMountsOf(one).find((source) => written.includes(source)) ?? (volume && `the volume ${volume}`);
}

/** Whether a held replica of `service` would not fit alongside the replicas that may run on `node`. */
export function lacksCapacity(service: Service, node: Node, assignments: readonly Assignment[]): boolean {
  const running = assignments.filter((row) => !isHeld(row));
  return misfitOfCapacity(service, node, freeCapacityOf(node, running)) !== undefined;
}
