// Asks the agents for the versions of the entries of a history, and plans their restore.

import { present } from '../../../lib/assert.ts';
import { OrionError, isOrionError } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import {
  type AppMember,
  appNamed,
  appNameOf,
  serviceNameOfMember,
  volumesOfApp,
} from '../../../model/apps.ts';
import { jobNameOf } from '../../../model/jobs/jobs.ts';
import type { Service, Volume } from '../../../model/objects.ts';
import { archivesOf } from '../../../model/services/mounted-files.ts';
import { mountsVolume, writesVolume } from '../../../model/services/volumes.ts';
import type { RestoreBody } from '../../../model/volumes/history-schema.ts';
import type { OtherVersionRequest } from '../../../model/volumes/operation-commands.ts';
import { type OperationRows, usersOf, volumesTiedTo } from '../../../model/volumes/operations.ts';
import { isCache } from '../../../model/volumes/policy.ts';
import {
  cannotRun,
  restoreWithoutVersion,
  type VersionChange,
} from '../../../model/volumes/version-changes.ts';
import { otherProgramsOf, versionChoiceRequired } from '../../../model/volumes/version-choice.ts';
import { versionLimits, type VersionRecord } from '../../../model/volumes/version-schema.ts';
import { parseRecord, versionIdOf } from '../../../model/volumes/versions.ts';
import { readBackupVersion, readVersion, summarizeVersions } from '../../../protocol/agent/versions.ts';
import type { Archives } from '../../../protocol/api/archives.ts';
import type { Call } from '../../../server/api/handle.ts';
import { noResponse } from '../../../server/dispatcher/agent-calls.ts';
import type { Agents } from '../../../server/dispatcher/agents.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import type { View } from '../../../server/state/view.ts';
import type { BackupLists } from '../../volume-backups/lists.ts';
import { isLost } from '../control/failover-plan.ts';
import { groupIn } from '../control/groups.ts';
import type { VolumeStates } from '../control/states.ts';
import { membersOfVersion } from '../control/version-members.ts';
import type { Restorable } from '../history.ts';
import { versionComparer } from './differences.ts';
import { planVersion } from './restore-plan.ts';

interface VersionParts {
  readonly states: VolumeStates;
  readonly backups: Pick<BackupLists, 'repositoryFor'>;
  readonly agents: Pick<Agents, 'call'>;
}

/** The apps whose versions belong to this data: those that write to it, or else those that read it. The others only move with it. */
export function versionUsersOf(volumes: readonly Volume[], rows: OperationRows): readonly Service[] {
  const users = usersOf(volumes, rows);
  const appsThat = (uses: typeof mountsVolume): readonly string[] =>
    users.filter(({ spec }) => volumes.some(({ metadata }) => uses(spec, metadata.name))).map(appNameOf);
  const writers = appsThat(writesVolume);
  const apps = new Set(writers.length > 0 ? writers : appsThat(mountsVolume));
  return users.filter((one) => apps.has(appNameOf(one)));
}

/** `entries` of `volume`, each with its `version` if that is known. That of an entry on a node that does not respond is not. */
export async function withVersions(
  { agents }: Pick<VersionParts, 'agents'>,
  view: View,
  volume: Volume,
  entries: readonly Restorable[],
): Promise<Restorable[]> {
  const labelled = entries.filter(({ versionId }) => versionId !== undefined);
  if (labelled.length === 0) return [...entries];
  const idsOn = (node: string): string[] => [
    ...new Set(
      labelled.flatMap((one) => (one.kind !== 'backup' && one.node === node ? (one.versionId ?? []) : [])),
    ),
  ];
  const nodes = new Set(labelled.flatMap((one) => (one.kind === 'backup' ? [] : one.node)));
  const responses = await Promise.all(
    [...nodes].map((node) =>
      agents.call(node, summarizeVersions, { ids: idsOn(node).slice(0, versionLimits.listedMax) }),
    ),
  );
  const summaries = new Map(responses.flatMap((one) => Object.entries(one?.versions ?? {})));
  const rows = rowsOf(view);
  const users = versionUsersOf([volume], rows);
  const compare = versionComparer({ users }, rows);
  // A record has the whole group.
  const apps = new Set(users.map(appNameOf));
  const others = new Set(
    groupIn(view, volume).users.flatMap((one) => (apps.has(appNameOf(one)) ? [] : one.metadata.name)),
  );
  return Array.from(entries, (entry) => {
    const summary = entry.summary ?? summaries.get(entry.versionId ?? '');
    return summary === undefined
      ? entry
      : { ...entry, version: compare(summary.filter(({ name }) => !others.has(name))) };
  });
}

/** The field of a restore that leaves the version as it is, if that of `entry` differs. `entry` is from {@link withVersions}. */
export function otherVersionField({ id, kind, version }: Pick<Restorable, 'id' | 'kind' | 'version'>): {
  readonly otherVersion?: OtherVersionRequest;
} {
  const services = (version?.differences ?? [])
    .filter(({ name, stays }) => stays !== true && jobNameOf(name) === undefined)
    .map(({ name }) => name);
  if (services.length === 0) return {};
  return { otherVersion: { services, ...(kind !== 'copy' && { entry: id }) } };
}

/** Throws CHOICE_REQUIRED if another program ran on one of `entries`, which are from {@link withVersions}, and the request has no choice. */
export function assertVersionChosen(
  entries: readonly Pick<Restorable, 'version'>[],
  { withVersion, keepVersion }: Pick<RestoreBody, 'withVersion' | 'keepVersion'>,
): void {
  if (withVersion === true && keepVersion === true)
    throw new OrionError('INVALID', '"withVersion" cannot be combined with "keepVersion".');
  const differences = otherProgramsOf(entries);
  if (withVersion !== true && keepVersion !== true && differences.length > 0)
    throw versionChoiceRequired(differences);
}

interface Restored {
  readonly volume: Volume;
  readonly entry: Restorable;
}

/**
 * The field of a restore that also restores the version of its entries. `app`: the user has asked for a whole moment of that app, and so
 * has accepted the volumes that it lacks. Throws CONFLICT.
 */
export async function versionField(
  parts: VersionParts,
  { context }: Pick<Call, 'context'>,
  { restored, app }: { readonly restored: readonly Restored[]; readonly app?: string },
): Promise<{ readonly version?: readonly VersionChange[] }> {
  const { entry } =
    restored.find((one) => one.entry.versionId !== undefined) ??
    present(restored[0], 'a restore has an entry');
  const record = await readRecord(parts, entry);
  const view = context.unredactedView;
  const rows = rowsOf(view);
  const volumes = restored.map(({ volume }) => volume);
  const users = versionUsersOf(volumes, rows).filter((one) => app === undefined || appNameOf(one) === app);
  const members = membersOfVersion({ users }, rows);
  const withHint = (error: unknown): never => {
    if (!isOrionError(error, 'CONFLICT') || members[0] === undefined) throw error;
    throw new OrionError(
      'CONFLICT',
      `Nothing was restored, since ${error.message}: ${restoreWithoutVersion(appNameOf(members[0]))}.`,
    );
  };
  const plan = async (): Promise<readonly VersionChange[]> => {
    const changes = planVersion(record, members, rows);
    await ensureFiles(context.ports.archives, changes);
    return changes;
  };
  const version = await plan().catch(withHint);
  const keepsData = (other: Volume): boolean =>
    volumes.every(({ metadata }) => metadata.name !== other.metadata.name) &&
    other.status.phase === 'ready' &&
    !isCache(other) &&
    !isLost(other, { view, states: parts.states });
  if (version.length === 0) return {};
  if (app === undefined) assertNoOtherVolumes(view, volumes, keepsData);
  for (const member of members.filter((one) => version.some(({ name }) => name === serviceNameOfMember(one))))
    assertNoOtherGroups(view, volumes, member, keepsData);
  return { version };
}

/** Throws CONFLICT, as `planVersion` does, if no peer has the source or the mounted files of a change. */
export async function ensureFiles(
  archives: Pick<Archives, 'ensure'>,
  changes: readonly VersionChange[],
): Promise<void> {
  for (const { name, program } of changes) {
    const needed = archivesOf(program);
    if (needed.length === 0) continue;
    await archives.ensure(needed, limits.requestMs).catch((error: unknown) => {
      if (!isOrionError(error, 'MISSING_ARCHIVE')) throw error;
      throw new OrionError('CONFLICT', cannotRun(name, 'the cluster no longer has its files'));
    });
  }
}

async function readRecord({ agents, backups }: VersionParts, entry: Restorable): Promise<VersionRecord> {
  const { source, versionId: id } = entry;
  const unknown = new OrionError(
    'CONFLICT',
    `The version of ${entry.id} is unknown: restore it with --keep-version.`,
  );
  if (id === undefined) throw unknown;
  const node = entry.kind === 'backup' ? (entry.reader ?? '') : entry.node;
  const response = await (source.kind === 'backup'
    ? agents.call(node, readBackupVersion, {
        repository: backups.repositoryFor(node, source.target, source.volume),
        snapshot: source.snapshot,
      })
    : agents.call(node, readVersion, { id }));
  if (response === undefined || response.error !== undefined)
    throw new OrionError(
      'CONFLICT',
      `Cannot read the version of ${entry.id}: on ${node}, ${response?.error ?? noResponse}.`,
    );
  const { text = '' } = response;
  const record = versionIdOf(text) === id ? parseRecord(text) : undefined;
  if (record === undefined) throw unknown;
  return record;
}

/** The version would start on the present data of the other volumes of the group. */
function assertNoOtherVolumes(
  view: View,
  volumes: readonly Volume[],
  keepsData: (other: Volume) => boolean,
): void {
  const rows = rowsOf(view);
  const other = volumesTiedTo(volumes, rows).find(keepsData)?.metadata.name;
  if (other === undefined) return;
  const [user] = versionUsersOf(volumes, rows);
  throw new OrionError(
    'CONFLICT',
    `That version would also run on the present data of ${other}: restore all volumes with \`orion volume restore app/${user?.metadata.owner} --with-version\`.`,
  );
}

/** A service that mounts nothing may use each group of its app, and those are restored one after the other. */
function assertNoOtherGroups(
  view: View,
  volumes: readonly Volume[],
  member: AppMember,
  keepsData: (other: Volume) => boolean,
): void {
  const { volumes: mounts, app: together } = member.spec;
  if (member.kind === 'Job' || (mounts ?? together ?? member.spec.stopped) !== undefined) return;
  const rows = rowsOf(view);
  const app = appNamed(appNameOf(member), [...rows.all('service'), ...rows.all('job')]);
  const tied = volumesTiedTo(volumes, rows);
  const other = (app === undefined ? [] : volumesOfApp(app))
    .flatMap((name) => rows.get('volume', name) ?? [])
    .find((one) => !tied.includes(one) && keepsData(one));
  if (other === undefined) return;
  throw new OrionError(
    'CONFLICT',
    `${member.metadata.name} may also use the data of ${other.metadata.name}, which is restored separately: run \`orion stop app/${app?.name}\` first, and start it after the restore.`,
  );
}
