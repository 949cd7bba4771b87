// How many processes of one service or job may write to a volume. Apply, the controllers and the routes share these functions.
//
// A volume without `manyWriters` is *exclusive*: each service or job has one writer on it. The locks of a database do not work
// across containers, so two of its servers would corrupt one directory. Different services may share a volume.

import { jobNameOf } from '../jobs/jobs.ts';
import type { Assignment, Job, Service, ServiceSpec, Volume } from '../objects.ts';
import { dataMountsOf } from '../services/binding.ts';
import { isReserving } from '../services/replica.ts';
import { manyWritersHint, volumeNamesOf, writesVolume } from '../services/volumes.ts';
import type { OperationRows } from './operations.ts';

type VolumeOf = (name: string) => Volume | undefined;

/** The exclusive volumes to which `spec` writes. */
export const exclusiveVolumesOf = (
  spec: Pick<ServiceSpec, 'volumes'>,
  volumeOf: VolumeOf,
): readonly string[] =>
  volumeNamesOf(spec).filter((name) => writesVolume(spec, name) && volumeOf(name)?.spec.manyWriters !== true);

export interface Writers {
  /** The processes that it asks for now. */
  readonly asked: number;
  /** The most that it may have without another change of its spec. */
  readonly limit: number;
  /** The field that sets `limit`. */
  readonly field: 'replicas' | 'scale.max' | 'everyNode' | 'parallel' | 'overlap';
}

/** Runs of a job without `overlap` count as one writer, because they take turns (`conflictingAttempt`). */
export function writersOf({ kind, spec }: Service | Job): Writers {
  if (kind === 'Job') {
    const { parallel: asked = 1, overlap } = spec;
    return overlap === 'allow'
      ? { asked, limit: Infinity, field: 'overlap' }
      : { asked, limit: asked, field: 'parallel' };
  }
  const { replicas: asked, scale, everyNode } = spec;
  if (everyNode === true) return { asked, limit: Infinity, field: 'everyNode' };
  return { asked, limit: scale?.max ?? asked, field: scale === undefined ? 'replicas' : 'scale.max' };
}

/** The most replicas that autoscaling may give `service`. Only one from an earlier release can have a higher `scale.max`. */
export const autoscalingLimitOf = ({ spec }: Service, volumeOf: VolumeOf): number =>
  exclusiveVolumesOf(spec, volumeOf).length > 0 ? Math.max(1, spec.replicas) : Infinity;

/** An attempt that must end before `job` gets another one. A job that an earlier release has applied keeps its overlapping runs. */
export function conflictingAttempt(
  job: Job,
  attempts: readonly Assignment[],
  volumeOf: VolumeOf,
): Assignment | undefined {
  if ((job.status.level ?? 0) < 4 || writersOf(job).limit > 1) return undefined;
  const names = exclusiveVolumesOf(job.spec, volumeOf);
  return attempts.find(
    (one) => isReserving(one) && names.some((name) => writesVolume(one.spec.workload, name)),
  );
}

/** One for each service or job that has kept several writers on `volume` from an earlier release. */
export function writersWarningsOf(
  { metadata: { name }, spec, status }: Volume,
  rows: OperationRows,
): readonly string[] {
  if (spec.manyWriters === true) return [];
  return status.usedBy.flatMap((user) => {
    const member = rows.get('job', jobNameOf(user) ?? '') ?? rows.get('service', user);
    if (member === undefined || !writesVolume(member.spec, name)) return [];
    const { limit, field } = writersOf(member);
    const capped = field === 'scale.max' ? ', so autoscaling adds none' : '';
    return limit > 1
      ? `\`${field}\` of ${user} allows several writers on the volume ${name}, which corrupts the data of most programs${capped}: allow only one; ${manyWritersHint(name)}`
      : [];
  });
}

/** A writable directory of the node that two replicas of `spec` would share if they were placed on one node. */
export const sharedDirectoryOf = (spec: ServiceSpec): string | undefined =>
  spec.placement.apart === true || spec.everyNode === true ? undefined : dataMountsOf(spec)[0];
