// Describes what runs on a group of volumes now, in the form of a record (src/model/volumes/version-schema.ts). Pure.

import { type AppMember, serviceNameOfMember } from '../../../model/apps.ts';
import type { Assignment, Job, Service } from '../../../model/objects.ts';
import { secretsOf } from '../../../model/security/secret-references.ts';
import { keptSecret, keptSetting } from '../../../model/services/kept-values.ts';
import { settingsOf } from '../../../model/services/references.ts';
import { replacedImagesOf } from '../../../model/services/replaced-images.ts';
import type { VolumeGroup } from '../../../model/volumes/groups.ts';
import type { RecordedMember } from '../../../model/volumes/version-schema.ts';
import { programOf, recordTextOf } from '../../../model/volumes/versions.ts';
import type { GroupVersion } from '../../../protocol/agent/versions.ts';
import { Privileges } from '../../../server/state/privileged.ts';
import type { Rows } from '../../../server/state/rows.ts';
import { withField } from '../../../server/state/with-field.ts';
import { membersOfVersion } from '../control/version-members.ts';

export function describeMember(member: AppMember, rows: Rows): RecordedMember {
  const { spec } = member;
  const row = member.kind === 'Service' ? rows.revisionsOf(member.metadata.name).at(-1) : undefined;
  const { kept, image, pushed, commit = member.status.commit } = row ?? {};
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
    ...replacedImagesOf(row),
    ...(commit !== undefined && { commit }),
    ...(settings.length > 0 && { settings: Object.fromEntries(settings) }),
    ...(secrets.length > 0 && { secretVersions: Object.fromEntries(secrets) }),
  };
}

export const wantsNoReplicas = ({ spec }: Service): boolean =>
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
  const isRolledOut =
    started.length > 0 && services.every((one) => started.includes(one) || wantsNoReplicas(one));
  const privileges = Privileges.ifSecure(rows);
  const describe = (member: AppMember): RecordedMember => ({
    ...describeMember(member, rows),
    ...(privileges.of(member) !== undefined && { wasPrivileged: true }),
  });
  const ofService = (service: Service): GroupVersion['members'][number] => ({
    member: withSettledImage(describe(service), rows),
    revision: service.status.revision,
    hasStarted: started.includes(service),
  });
  const ofJob = (job: Job): GroupVersion['members'][number] => ({
    member: describe(job),
    hasStarted: isRolledOut,
  });
  const members = all.map((one) => (one.kind === 'Service' ? ofService(one) : ofJob(one)));
  return {
    volumes: group.volumes.map(({ metadata: { name, uid }, status: { epoch } }) => ({ name, uid, epoch })),
    members: recordTextOf(members.map(({ member }) => member)) === undefined ? [] : members,
  };
}
