// Gives services and jobs the version of restored data, in the entry that commits the restore. All of them have ended by then, so
// neither version starts on the data of the other. A restore that fails changes no version.

import { appNameOf } from '../../model/apps.ts';
import type { ApplyResult } from '../../model/command.ts';
import { jobNameOf, serviceSpecOf } from '../../model/jobs/jobs.ts';
import type { Job, Service, Volume } from '../../model/objects.ts';
import type { RevisionRow } from '../../model/records.ts';
import { renderReason, type Reason } from '../../model/refusals/reason.ts';
import { fileKeySecret } from '../../model/security/own-secrets.ts';
import { inheritanceOf } from '../../model/security/privileges.ts';
import { secretsOf } from '../../model/security/secret-references.ts';
import { keptSetting } from '../../model/services/kept-values.ts';
import { fileKeysOf } from '../../model/services/mounted-files.ts';
import { factsOf, settingIssues } from '../../model/services/references.ts';
import {
  cannotRun,
  restoreWithoutVersion,
  type VersionChange,
  versionChangesOf,
} from '../../model/volumes/version-changes.ts';
import { programOf, withProgram } from '../../model/volumes/versions.ts';
import { applyJob } from '../../server/state/apply/job.ts';
import { beginRevision, currentOf, withLastFiles } from '../../server/state/apply/revision.ts';
import { specOfUndo } from '../../server/state/apply/service.ts';
import { useIssues } from '../../server/state/apply/uses.ts';
import { refusedWriters } from '../../server/state/apply/writers.ts';
import { reasonForChange } from '../../server/state/change-roles.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { firstOf, type Owner, Privileges } from '../../server/state/privileged.ts';
import type { Rows } from '../../server/state/rows.ts';
import { same } from '../../server/state/same.ts';

function memberOf({ name }: VersionChange, rows: Rows): Owner | undefined {
  const job = jobNameOf(name);
  return job === undefined ? rows.get('service', name) : rows.get('job', job);
}

/** `member` as the role checks of an apply would see it after `change`. */
const changed = (member: Owner, { program }: VersionChange): Owner =>
  member.kind === 'Job'
    ? { ...member, spec: withProgram(member.spec, program) }
    : {
        ...member,
        spec: withProgram(member.spec, program),
        status: { ...member.status, revision: member.status.revision + 1 },
      };

/** Why a developer could not apply these changes. Undefined if they could. */
export const reasonForVersion = (
  changes: readonly VersionChange[],
  privileges: Privileges,
): Reason | undefined =>
  firstOf(changes, (change) => {
    const before = memberOf(change, privileges.rows);
    return before && reasonForChange({ before, after: changed(before, change) }, privileges);
  });

const needsAdmin = (changes: readonly VersionChange[], overlay: Overlay): boolean => {
  const privileges = new Privileges(overlay);
  return privileges.isEnforced && reasonForVersion(changes, privileges) !== undefined;
};

/** Adds `changes` to the operation of the volume `name`, which has just begun. */
export function planVersionChanges(overlay: Overlay, name: string, changes: readonly VersionChange[]): void {
  const volume = overlay.get('volume', name);
  if (changes.length === 0 || volume?.status.operation === undefined) return;
  const version = {
    changes,
    needsAdmin: needsAdmin(changes, overlay),
    ...(overlay.level >= 6 && { actor: overlay.actor }),
  };
  const operation = { ...volume.status.operation, version };
  overlay.put('volume', { ...volume, status: { ...volume.status, operation } });
}

/** Checked before the services stop, and at the commit. The leader takes these steps without the role of the user. */
export function obstacleToPlannedVersion(overlay: Overlay, volumes: readonly Volume[]): string | undefined {
  const changes = versionChangesOf(volumes);
  const wasUnprivileged = volumes.some(({ status }) => status.operation?.version?.needsAdmin === false);
  return (
    obstacleToVersion(overlay, changes) ??
    (wasUnprivileged && needsAdmin(changes, overlay)
      ? 'its version has come to need the role admin'
      : undefined)
  );
}

/** Whether the service or job has changed since `change` was planned. */
export function isOutdated(change: VersionChange, rows: Rows): boolean {
  const member = memberOf(change, rows);
  return (member?.kind === 'Job' ? member.metadata.generation : member?.status.revision) !== change.replaces;
}

/** Why a restore cannot make `changes`, with a hint. It changes nothing. */
export function obstacleToVersion(overlay: Overlay, changes: readonly VersionChange[]): string | undefined {
  const outdated = changes.find((one) => isOutdated(one, overlay));
  if (outdated !== undefined) return `${outdated.name} was changed meanwhile`;
  const problem = problemWithVersion(overlay, changes, 'user');
  const member = changes[0] && memberOf(changes[0], overlay);
  return problem && member && `${problem}: ${restoreWithoutVersion(appNameOf(member))}`;
}

/** A user has asked for a restore, and seen its differences. The leader acts on its own after a restore of the cluster. */
type Initiator = 'user' | 'leader';

/** Why the version cannot run. It changes nothing. */
export function problemWithVersion(
  overlay: Overlay,
  changes: readonly VersionChange[],
  initiator: Initiator,
): string | undefined {
  for (const change of changes) {
    const member = memberOf(change, overlay);
    const cause =
      member &&
      (obstacleInTrust(member, change, new Privileges(overlay), initiator) ??
        obstacleToRun(overlay, member, change));
    if (cause !== undefined) return cannotRun(change.name, cause);
  }
  return undefined;
}

/** A node or a repository may have forged the record. So for no role does it grant what the cluster has not granted the app before. */
function obstacleInTrust(
  member: Owner,
  change: VersionChange,
  privileges: Privileges,
  initiator: Initiator,
): string | undefined {
  const { rows } = privileges;
  const revisionsOf = ({ kind, metadata }: Owner): readonly RevisionRow[] =>
    kind === 'Service' ? rows.revisionsOf(metadata.name) : [];
  const known = [...rows.all('service'), ...rows.all('job')]
    .filter((one) => appNameOf(one) === appNameOf(member))
    .flatMap((one) => [one, ...revisionsOf(one)].map(({ spec }) => spec));
  const after = changed(member, change);
  const secret = [...secretsOf(after.spec)].find((name) => !known.some((spec) => secretsOf(spec).has(name)));
  if (secret !== undefined) return `it uses the secret "${secret}", which the app no longer does`;
  const keys = new Set(known.flatMap(fileKeysOf));
  const isGone = (key: string): boolean =>
    !keys.has(key) || rows.security.secret(fileKeySecret(key)) === undefined;
  if (fileKeysOf(after.spec).some(isGone)) return 'the cluster no longer has its mounted files';
  const privilege = privileges.isEnforced
    ? privileges.ofSpec(after, inheritanceOf(member.metadata)?.mounts ?? [])
    : undefined;
  if (privilege === undefined) return undefined;
  if (change.pushed?.some(({ byDeveloper }) => byDeveloper === true) === true)
    return 'it is privileged, and a developer has pushed its image';
  if (revisionsOf(member).some((row) => isVersionOf(row, change, rows))) return undefined;
  // Directories and devices come from the state, so the record's program would get them even if a developer had chosen it.
  const keepsPrivileges =
    initiator === 'user' &&
    change.wasPrivileged === true &&
    privileges.of(member) !== undefined &&
    same(member.spec.container, after.spec.container);
  return keepsPrivileges ? undefined : `it ${renderReason(privilege)}, and the cluster has no such revision`;
}

/** Whether the revision `row` has exactly the program, the image and the settings of `change`. */
const isVersionOf = (row: RevisionRow, { program, image, kept }: VersionChange, rows: Rows): boolean =>
  same(programOf(row.spec), program) &&
  same([row.image?.id, row.image?.digests], [image?.id, image?.digests]) &&
  Object.entries(kept?.settings ?? {}).every(
    ([name, text]) => text === (keptSetting(row.kept, name) ?? rows.get('setting', name)?.spec.data),
  );

function obstacleToRun(overlay: Overlay, member: Owner, change: VersionChange): string | undefined {
  if (member.kind === 'Job')
    return useIssues(overlay)(serviceSpecOf(withProgram(member.spec, change.program)))[0]?.message;
  const spec = specAfterChange(overlay, member, change);
  if ('kind' in spec) return messageOf(spec);
  const [issue] = settingIssues(spec, (name) => {
    const data = keptSetting(change.kept, name) ?? overlay.get('setting', name)?.spec.data;
    return data === undefined ? undefined : factsOf(data);
  });
  if (issue !== undefined) return issue.message;
  overlay.put('service', { ...member, spec });
  const refusal = refusedWriters(overlay);
  overlay.put('service', member);
  return refusal && messageOf(refusal);
}

const messageOf = (result: ApplyResult): string =>
  (result.kind === 'refused' ? result.issues[0]?.message : undefined) ?? 'it does not fit its volumes';

/** Like an undo, it keeps the networks and the published ports that the service has now. */
function specAfterChange(
  overlay: Overlay,
  service: Service,
  { program }: VersionChange,
): Service['spec'] | ApplyResult {
  const spec = withProgram(service.spec, program);
  const { followed = [] } =
    overlay
      .revisionsOf(service.metadata.name)
      .findLast((row) => same(row.spec.mountedFiles, spec.mountedFiles)) ?? {};
  return specOfUndo(overlay, service, {
    revision: service.status.revision,
    spec: withLastFiles(service, { spec, followed }),
  });
}

/** Requires that {@link problemWithVersion} has found none. `node` has the restored data, which `actor` has asked for. */
export function changeVersion(
  overlay: Overlay,
  changes: readonly VersionChange[],
  node: string,
  actor = overlay.actor,
): void {
  for (const change of changes) {
    const member = memberOf(change, overlay);
    if (member?.kind === 'Job') changeJob(overlay, member, change);
    else if (member !== undefined) changeService(overlay, member, change, { node, actor });
  }
}

function changeJob(overlay: Overlay, job: Job, { program, commit }: VersionChange): void {
  const { name, labels } = job.metadata;
  applyJob(overlay, appNameOf(job), { name, labels, spec: withProgram(job.spec, program) }, commit);
}

function changeService(
  overlay: Overlay,
  service: Service,
  change: VersionChange,
  { node, actor }: Readonly<Record<'node' | 'actor', string>>,
): void {
  const spec = specAfterChange(overlay, service, change);
  if ('kind' in spec) return;
  const { image, pushed, kept, commit } = change;
  const earlier = overlay.revisionsOf(service.metadata.name);
  const known = image && earlier.findLast((row) => row.image?.id === image.id)?.image;
  // Without a digest, the node would run whatever it has under that name.
  const nodes = image?.digests.length === 0 ? { [node]: image.id } : {};
  const pin = image && { ...image, nodes: { ...nodes, ...known?.nodes }, tags: {} }; // As an undo, it overrides moved tags.
  for (const row of earlier) overlay.putRevision({ ...row, hasOtherData: true });
  const revision = service.status.revision + 1;
  beginRevision(
    overlay,
    { ...service, spec },
    { revision, commit, image: pin, pushed, kept, replaced: change },
  );
  const row = currentOf(overlay, { ...service, status: { ...service.status, revision } });
  // The restore has kept the data that it replaces.
  if (row !== undefined) overlay.putRevision({ ...row, actor, keptOn: [node] });
}
