// Turns the record of a version into the changes of a restore (src/model/volumes/version-changes.ts). Pure.
//
// The record is untrusted. Only its `programFields` count, and they pass the validation of a manifest. Pushed images and earlier
// secrets come from the state, by their ids. Apply checks the roles (../apply-version.ts).

import { present } from '../../../lib/assert.ts';
import { isOrionError, OrionError } from '../../../lib/errors.ts';
import { type AppMember, serviceNameOfMember } from '../../../model/apps.ts';
import { parseManifests } from '../../../model/manifest/manifest.ts';
import { singleManifest } from '../../../model/manifest/single.ts';
import { objectSchemas, type ServiceSpec } from '../../../model/objects.ts';
import type { KeptValues, RevisionRow } from '../../../model/records.ts';
import { withoutImageMounts } from '../../../model/services/image-volumes.ts';
import { keptSecret } from '../../../model/services/kept-values.ts';
import { settingsOf } from '../../../model/services/references.ts';
import { replacedImagesOf } from '../../../model/services/replaced-images.ts';
import type { ImageVariant } from '../../../model/services/stored-image.ts';
import { volumeNamesOf } from '../../../model/services/volumes.ts';
import { cannotRun, type VersionChange } from '../../../model/volumes/version-changes.ts';
import type { RecordedMember, VersionRecord } from '../../../model/volumes/version-schema.ts';
import { programOf, summarizeMember, withProgram } from '../../../model/volumes/versions.ts';
import type { Rows } from '../../../server/state/rows.ts';
import { withField } from '../../../server/state/with-field.ts';
import { describeMember } from './describe.ts';
import { differenceOf } from './differences.ts';

/** One change for each of `members` that differs from `record`. Throws CONFLICT, with a message that has no hint. */
export function planVersion(
  record: VersionRecord,
  members: readonly AppMember[],
  rows: Rows,
): readonly VersionChange[] {
  const recordOf = (member: AppMember): RecordedMember | undefined =>
    record.members.find(({ name }) => name === serviceNameOfMember(member));
  /** A member that was added since then gets the image of a recorded one whose image it shares. */
  const withSharedImage = (member: AppMember): RecordedMember | undefined => {
    const sibling = members.find(
      (one) =>
        one.spec.image !== undefined && one.spec.image === member.spec.image && recordOf(one) !== undefined,
    );
    const { program, image, pushed, updatedFrom, updatedVia } = (sibling && recordOf(sibling)) ?? {};
    if (program?.['image'] === undefined) return undefined;
    const own = describeMember(member, rows);
    const exact = member.kind === 'Service' && { image, pushed, updatedFrom, updatedVia };
    return { ...own, ...exact, program: { ...own.program, image: program['image'] } };
  };
  return members.flatMap((member) => {
    const recorded = recordOf(member) ?? withSharedImage(member);
    const differs =
      recorded && differenceOf(summarizeMember(recorded), summarizeMember(describeMember(member, rows)));
    return recorded === undefined || differs === undefined ? [] : versionChangeFor(member, recorded, rows);
  });
}

const unusableVersion = (member: AppMember, cause: string): OrionError =>
  new OrionError('CONFLICT', cannotRun(serviceNameOfMember(member), cause));

function versionChangeFor(member: AppMember, recorded: RecordedMember, rows: Rows): VersionChange {
  const { name, image, commit, wasPrivileged } = recorded;
  const spec = validSpecOf(member, recorded);
  const common = {
    name,
    program: programOf(spec),
    ...(commit !== undefined && { commit }),
    ...(wasPrivileged && { wasPrivileged }),
  };
  if (member.kind === 'Job') return { ...common, replaces: member.metadata.generation };
  const revisions = rows.revisionsOf(name);
  const pushed = recorded.pushed?.map((id) => {
    const variant = storedVariants(revisions, rows).find(({ config }) => config.digest === id);
    if (variant === undefined) throw unusableVersion(member, 'the cluster no longer stores its image');
    return variant;
  });
  const kept = keptValuesOf(recorded, spec, revisions);
  return {
    ...common,
    replaces: member.status.revision,
    ...(image !== undefined && { image }),
    ...(pushed !== undefined && pushed.length > 0 && { pushed }),
    ...(kept !== undefined && { kept }),
    ...replacedImagesOf(recorded),
  };
}

const storedVariants = (revisions: readonly RevisionRow[], rows: Rows): readonly ImageVariant[] => [
  ...revisions.flatMap(({ pushed = [] }) => pushed),
  ...rows.all('image').flatMap(({ spec }) => spec.variants),
];

/** The spec that a manifest with the recorded program would give. Throws CONFLICT. */
function validSpecOf(member: AppMember, { program }: RecordedMember): AppMember['spec'] {
  const stored = objectSchemas[member.kind].shape.spec.safeParse(withProgram(member.spec, program)).data;
  if (stored === undefined) throw unusableVersion(member, 'its record is not valid');
  const spec = withField(stored, 'volumes', mountsOf(stored, member.spec));
  try {
    const [manifest] = parseManifests(
      JSON.stringify(singleManifest({ ...member, spec } as AppMember)),
      'json',
    );
    return present(manifest?.services[0] ?? manifest?.jobs?.[0], 'the manifest has one member').spec;
  } catch (error) {
    if (!isOrionError(error, 'INVALID', 'MALFORMED', 'TOO_LARGE')) throw error;
    throw unusableVersion(member, `its record is not valid (${error.issues?.[0]?.message ?? error.message})`);
  }
}

type Mounting = Pick<ServiceSpec, 'volumes'>;

/** The volumes that it mounts now, at the paths of the recorded version. So the record gives it no other data, and changes no group. */
function mountsOf(recorded: Mounting, current: Mounting): Mounting['volumes'] {
  const [earlier, now] = [withoutImageMounts(recorded), withoutImageMounts(current)];
  const mounts = [
    ...(earlier.volumes ?? []).filter(({ volume }) => volumeNamesOf(now).includes(volume)),
    ...(now.volumes ?? []).filter(({ volume }) => !volumeNamesOf(earlier).includes(volume)),
  ];
  return mounts.length === 0 ? undefined : mounts;
}

/** The recorded settings, and those versions of its secrets that a revision still keeps. Other secrets have their current values. */
function keptValuesOf(
  { settings = {}, secretVersions = {} }: RecordedMember,
  spec: AppMember['spec'],
  revisions: readonly RevisionRow[],
): KeptValues | undefined {
  const texts = Object.entries(settings).filter(([name]) => settingsOf(spec).has(name));
  const secrets = Object.entries(secretVersions).flatMap(([name, version]) => {
    const earlier = revisions
      .map(({ kept }) => keptSecret(kept, name))
      .find((one) => one?.version === version);
    return earlier === undefined ? [] : [[name, earlier] as const];
  });
  if (texts.length + secrets.length === 0) return undefined;
  return {
    ...(texts.length > 0 && { settings: Object.fromEntries(texts) }),
    ...(secrets.length > 0 && { secrets: Object.fromEntries(secrets) }),
  };
}
