// Finds out whether a later image has run on the data of a service, and may have migrated it. Apply and the controllers share it.
//
// The data of a service is what it mounts. In an app, it is also that of the other members, such as its database.
// Many Compose files have no `depends_on`, and the address may be in a secret or a default of the image.

import { appNameOf } from '../../model/apps.ts';
import type { Assignment, Job, Service, ServiceSpec, Workload } from '../../model/objects.ts';
import type { RevisionRow } from '../../model/records.ts';
import { dataMountsOf, keptVolumesOf, sharesMount, usesWritten } from '../../model/services/binding.ts';
import { isStep } from '../../model/services/dependencies.ts';
import { namesNewImage } from '../../model/services/image-changes.ts';
import { isHeld, isReserving, type ReplicaReason } from '../../model/services/replica.ts';
import { isGood, originOf } from '../../model/services/revert.ts';
import { isSameImage } from '../../model/services/same-image.ts';
import { volumeNamesOf, writesVolume } from '../../model/services/volumes.ts';
import { sharesOf, writtenDataOf } from '../../model/services/written-data.ts';
import { policyOf } from '../../model/volumes/policy.ts';
import { builtImageName } from './apply/built-images.ts';
import type { Rows } from './rows.ts';

/** Failures that come before a replica runs anything. */
const beforeStart: ReadonlySet<string | undefined> = new Set<ReplicaReason>([
  'IMAGE_FAILED',
  'BUILD_FAILED',
  'SOURCE_FAILED',
  'FETCH_FAILED',
  'KEEP_FAILED',
  'VOLUME_MISSING',
]);

/** False while it is held, and after a failure that comes before its hook and its program. */
export const mayHaveStarted = (replica: Assignment): boolean =>
  !isHeld(replica) && !beforeStart.has(replica.status.reason);

/** Whether `replica` writes to a volume, directory or share of the revision `row`. */
export const writesDataOf = (row: RevisionRow, { spec, status }: Assignment, { level }: Rows): boolean =>
  sharesMount(row.spec, status.data ?? { mounts: dataMountsOf(spec.workload) }) ||
  sharesOf(row.spec, level).some((name) => sharesOf(spec.workload, level).includes(name)) ||
  volumeNamesOf(row.spec).some((name) => writesVolume(spec.workload, name));

/** As `writesDataOf`, for a replica of the same service, which also gets the volumes of its image. */
export const writesOwnData = (row: RevisionRow, replica: Assignment, rows: Rows): boolean =>
  writesDataOf(row, replica, rows) ||
  (replica.status.data !== undefined && keptVolumesOf(row.spec, replica.status.data).length > 0) ||
  hasRunOnWritten(row, replica);

/** A replica also reports `written` while it only waits for those files. */
const hasRunOnWritten = (row: RevisionRow, { status: { data, startedAt, exitCode } }: Assignment): boolean =>
  data !== undefined && usesWritten(row.spec, data) && (startedAt ?? exitCode) !== undefined;

/** The names of the other members whose data the service or job `name` may change: all but steps, and those that depend on it. */
export function dataDependenciesOf(
  name: string,
  { app }: Pick<ServiceSpec, 'app'>,
  rows: Rows,
): readonly string[] {
  return (app === undefined ? [] : rows.membersOf(app))
    .filter((one) => hasData(one, rows) && !isStep(one.spec) && one.spec.dependsOn?.includes(name) !== true)
    .map(({ metadata }) => metadata.name)
    .filter((other) => other !== name);
}

const hasData = (member: Service | Job, { level }: Rows): boolean => writtenDataOf(member, level).length > 0;

/** Whether `member` has data, or may change that of its app. */
export function reachesData(member: Service | Job, rows: Rows): boolean {
  const { metadata, spec } = member;
  const hasOwnData =
    member.kind === 'Job' && rows.level < 6
      ? (spec.volumes ?? spec.mounts) !== undefined
      : hasData(member, rows);
  return hasOwnData || dataDependenciesOf(metadata.name, spec, rows).length > 0;
}

/** The tag on a node may be older than the data, so a replica or attempt of a member with data must not run it in place of its image. */
export const exactImageFor = (
  member: Service | Job,
  rows: Rows,
): Pick<Assignment['spec'], 'needsExactImage'> =>
  reachesData(member, rows) ? { needsExactImage: true } : {};

/** Whether `replica` runs another image than the revision `row`, or may. From level 6, the files of a process count as its image. */
export function runsOtherImage(row: RevisionRow, { spec, status }: Assignment, rows: Rows): boolean {
  const { workload, storedImage } = spec;
  if (workload.image === undefined) return rows.level >= 6 && namesNewImage(row.spec, workload);
  // It may have started a tag that a user has moved, and its node cannot report that.
  const mayFollowTag = status.image === undefined && spec.knownTag !== undefined;
  if (mayFollowTag && rows.get('node', spec.node)?.status.state !== 'ready') return true;
  const image = status.image ?? spec.pin;
  if (image !== undefined && row.image !== undefined) return !isSameImage(row.image, image);
  if (workload.image !== (builtImageName(row.spec) ?? row.spec.image)) return true;
  if (storedImage === undefined || workload.dockerfile !== undefined) return pulls(spec.pullsImage, workload);
  return row.pushed?.some(({ config }) => config.digest === storedImage.config.digest) !== true;
}

const pulls = (pullsImage: true | undefined, { container }: Workload): boolean =>
  pullsImage === true || container?.pull === 'always';

/** Whether `replica` runs a later image on the data of `good`, a revision of its own service. An undo runs an earlier one. */
export function migratesOwnData(good: RevisionRow, replica: Assignment, rows: Rows): boolean {
  const { service, serviceUid, revision } = replica.spec;
  const own = rows.revisionsOf(service).find((row) => row.revision === revision);
  if (serviceUid !== good.serviceUid || revision <= good.revision) return false;
  if ((own !== undefined && originOf(own) < originOf(good)) || !runsOtherImage(good, replica, rows))
    return false;
  return writesOwnData(good, replica, rows) || dataDependenciesOf(service, good.spec, rows).length > 0;
}

/**
 * Whether a revert of `service` to `target` would start an earlier image on the data of a later one, without a user having asked for
 * that with `onFailure: revert`. A replica that is free to start counts until it has reported its end.
 */
export function isRevertBarred(service: Service, target: RevisionRow, rows: Rows): boolean {
  if (service.spec.rollout?.onFailure === 'revert') return false;
  return (
    target.hasLaterImage === true ||
    rows
      .assignmentsOfService(service.metadata.name)
      .some((one) => isReserving(one) && mayHaveStarted(one) && migratesOwnData(target, one, rows))
  );
}

/**
 * The revision of its app to which an undo with data takes `service` after a later image has failed. That is the log index of the app's
 * last revision before the change. Undefined if no later image has run, or the app has no volume that keeps such data.
 */
export function revisionWithData(service: Service, rows: Rows): number | undefined {
  const revisions = rows.revisionsOf(service.metadata.name);
  const good = revisions.findLast(isGood);
  if (good?.hasLaterImage !== true) return undefined;
  const later = revisions.filter(({ revision }) => revision > good.revision);
  const change = later.find((row) => originOf(row) !== originOf(good));
  // An undo has nothing to return to.
  if (originOf(later.at(-1) ?? good) === originOf(good)) return undefined;
  const members = rows.all('service').filter((one) => appNameOf(one) === appNameOf(service));
  const volumes = members.flatMap(({ spec }) =>
    volumeNamesOf(spec).flatMap((name) => rows.get('volume', name) ?? []),
  );
  if (change === undefined || volumes.every(({ spec }) => policyOf(spec).keepBeforeRollout === 0))
    return undefined;
  const indexes = members.flatMap(({ metadata }) =>
    rows.revisionsOf(metadata.name).map(({ index }) => index),
  );
  return Math.max(...indexes.filter((index) => index < change.index));
}
