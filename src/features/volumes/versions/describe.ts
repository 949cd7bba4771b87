// Describes what runs on a group of volumes now, in the form of a record (src/model/volumes/version-schema.ts). Pure.

import { type AppMember, appNameOf, serviceNameOfMember } from '../../../model/apps.ts';
import type { Assignment, Job, Service } from '../../../model/objects.ts';
import { secretsOf } from '../../../model/security/secret-references.ts';
import { keptSecret, keptSetting } from '../../../model/services/kept-values.ts';
import { settingsOf } from '../../../model/services/references.ts';
import type { VolumeGroup } from '../../../model/volumes/groups.ts';
import type { RecordedMember } from '../../../model/volumes/version-schema.ts';
import { programOf, recordTextOf } from '../../../model/volumes/versions.ts';
import type { GroupVersion } from '../../../protocol/agent/versions.ts';
import type { Rows } from '../../../server/state/rows.ts';
import { withField } from '../../../server/state/with-field.ts';

/**
 * The services and jobs that make up the version of a group: its users, and the members of their apps that mount no volume. Those may
 * reach the data over the network, as a server migrates its database.
 */
export function membersOfVersion({ users }: Pick<VolumeGroup, 'users'>, rows: Rows): readonly AppMember[] {
  const names = new Set(users.map(({ metadata }) => metadata.name));
  const all = [...rows.all('service'), ...rows.all('job')];
  const isUser = (one: AppMember): boolean => names.has(serviceNameOfMember(one));
  const apps = new Set(all.filter(isUser).map(appNameOf));
  return all.filter((one) => isUser(one) || (one.spec.volumes === undefined && apps.has(appNameOf(one))));
}

export function describeMember(member: AppMember, rows: Rows): RecordedMember {
  const { spec } = member;
  const row = member.kind === 'Service' ? rows.revisionsOf(member.metadata.name).at(-1) : undefined;
  const { kept, image, pushed, updatedFrom, commit = member.status.commit } = row ?? {};
  const settings = [...settingsOf(spec)].map(
    (name) => [name, keptSetting(kept, name) ?? rows.get('setting', name)?.spec.data ?? ''] as const,
  );
  const secrets = [...secretsOf(spec)].map(
    (name) => [name, (keptSecret(kept, name) ?? rows.get('secret', name)?.spec)?.version ?? ''] as const,
  );
  return {
    name: serviceNameOfMember(member),
    program: programOf(spec),
    ...(image !== undefined && { image: { id: image.id, digests: image.digests } }),
    ...(pushed !== undefined && { pushed: pushed.map(({ config }) => config.digest) }),
    ...(updatedFrom !== undefined && { updatedFrom }),
    ...(commit !== undefined && { commit }),
    ...(settings.length > 0 && { settings: Object.fromEntries(settings) }),
    ...(secrets.length > 0 && { secretVersions: Object.fromEntries(secrets) }),
  };
}

/** Whether it wants no replicas. */
export const isIdle = ({ spec }: Service): boolean =>
  spec.stopped === true || (spec.replicas === 0 && spec.everyNode !== true);

const isStarted = ({ spec, status }: Assignment): boolean =>
  spec.desired === 'running' && status.state !== 'lost' && status.startedAt !== undefined;

const hasStarted = ({ metadata, status }: Service, rows: Rows): boolean =>
  rows
    .assignmentsOfService(metadata.name)
    .some(
      (one) =>
        one.spec.serviceUid === metadata.uid && one.spec.revision === status.revision && isStarted(one),
    );

/** Until the first replica of an edit reports, its node may find that a user has given the tag another image. */
const withSettledImage = (member: RecordedMember, rows: Rows): RecordedMember =>
  rows.revisionsOf(member.name).at(-1)?.followsTag === true ? withField(member, 'image', undefined) : member;

/** The order for the group's node. A job counts as started with the services, since its next run has its current spec. */
export function describeGroup(group: VolumeGroup, rows: Rows): GroupVersion {
  const all = membersOfVersion(group, rows);
  const services = all.filter((one) => one.kind === 'Service');
  const started = services.filter((one) => hasStarted(one, rows));
  const isRolledOut = started.length > 0 && services.every((one) => started.includes(one) || isIdle(one));
  const ofService = (service: Service): GroupVersion['members'][number] => ({
    member: withSettledImage(describeMember(service, rows), rows),
    revision: service.status.revision,
    hasStarted: started.includes(service),
  });
  const ofJob = (job: Job): GroupVersion['members'][number] => ({
    member: describeMember(job, rows),
    hasStarted: isRolledOut,
  });
  const members = all.map((one) => (one.kind === 'Service' ? ofService(one) : ofJob(one)));
  return {
    volumes: group.volumes.map(({ metadata: { name, uid }, status: { epoch } }) => ({ name, uid, epoch })),
    members: recordTextOf(members.map(({ member }) => member)) === undefined ? [] : members,
  };
}
