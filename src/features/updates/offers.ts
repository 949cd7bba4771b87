// Turns the responses of registries into findings, the results that checks.ts records and reports. A new
// version is offered only if all images of its version group (state/shared-versions.ts) have it. Pure.

import { groupBy } from '../../lib/group-by.ts';
import { appNameOf } from '../../model/apps.ts';
import type { Service } from '../../model/objects.ts';
import { parseImageName } from '../../model/services/image-name.ts';
import { compareVersions, parseTag, type Version } from '../../model/services/tag-forms.ts';
import { partsOfImage } from '../../model/services/updates.ts';
import type { FoundImage } from '../../protocol/agent/updates.ts';
import type { Rows } from '../../server/state/rows.ts';
import type { Finding } from './schema.ts';
import { appIn, currentRevision, updateMode, whyNotUpdatable, whyTagStays } from './state/facts.ts';
import {
  hasSeveralImages,
  imageOf,
  isDatabase,
  jobsLeftBehind,
  tagOf,
  type VersionGroup,
  versionIn,
} from './state/shared-versions.ts';
import { obstacleToAutomatic } from './trial-plan.ts';

/** What the registry of a service has said. */
export type Lookup =
  | { readonly problem: string; readonly found?: undefined }
  | { readonly found: FoundImage; readonly problem?: undefined };

/** By the name of the service. A member of a group is absent if it was not asked. */
export type Lookups = ReadonlyMap<string, Lookup>;

/** The tag that the service could have now. After a failed check, it is that of the last successful one. */
function offeredTag(service: Service, lookups: Lookups): string {
  const { found, problem } = lookups.get(service.metadata.name) ?? {};
  const earlier = problem === undefined ? undefined : service.status.update?.available;
  return found?.tag ?? (earlier === undefined ? tagOf(service) : partsOfImage(earlier.image).tag);
}

/** The offer for each image of the group. Of the services with one image, the first that has a new tag decides. */
function offersIn(group: VersionGroup, lookups: Lookups): readonly { service: Service; tag: string }[] {
  return [...groupBy(group, imageOf).values()].flatMap((twins) => {
    const offers = twins.map((service) => ({ service, tag: offeredTag(service, lookups) }));
    return offers.find(({ service, tag }) => tag !== tagOf(service)) ?? offers.slice(0, 1);
  });
}

/** If all images of the group have new versions, but not the same: the lowest, which the others probably have, too. */
export function commonVersion(group: VersionGroup, lookups: Lookups): Version | undefined {
  const offers = offersIn(group, lookups);
  if (offers.some(({ service, tag }) => versionIn(tag) === versionIn(tagOf(service)))) return undefined;
  if (groupBy(offers, ({ tag }) => versionIn(tag)).size === 1) return undefined;
  return offers.map(({ tag }) => parseTag(tag)?.version ?? []).sort(compareVersions)[0];
}

/** The finding of a check that follows the `update` policy of the service. */
export function findingForPolicy(
  rows: Rows,
  group: VersionGroup,
  service: Service,
  lookups: Lookups,
): Finding {
  const lookup = lookups.get(service.metadata.name);
  if (lookup?.found === undefined) return failed(service, lookup);
  const offers = offersIn(group, lookups);
  const twin = offers.find((one) => imageOf(one.service) === imageOf(service) && one.tag !== tagOf(service));
  const found = lookups.get((twin?.service ?? service).metadata.name)?.found ?? lookup.found;
  const { tag, isCurrent } = found;
  const behind = offers.find((one) => versionIn(one.tag) !== versionIn(tag))?.service;
  if (tag !== tagOf(service) && behind !== undefined) {
    const note = whyHeldBack(rows, { group, service, tag }, behind, lookups.get(behind.metadata.name));
    return { ...emptyFinding(service), ...(isCurrent !== true && { higher: { tag, note } }) };
  }
  // An image that has not changed still gets the new tag of its group.
  const isGroupNew = group.some((one) => lookups.get(one.metadata.name)?.found?.isCurrent === false);
  const isNew = isCurrent !== true || (tag !== tagOf(service) && isGroupNew);
  const higher = higherVersion(rows, group, service, found);
  return {
    ...emptyFinding(service),
    ...(isNew && { available: offer(rows, group, service, found) }),
    ...(higher && { higher }),
  };
}

/** The finding for a tag that a user has named. */
export function findingForTag(rows: Rows, service: Service, lookup: Lookup | undefined): Finding {
  if (lookup?.found === undefined) return failed(service, lookup);
  const { found } = lookup;
  const isNew = found.isCurrent !== true || found.tag !== tagOf(service);
  return { ...emptyFinding(service), ...(isNew && { available: offer(rows, [service], service, found) }) };
}

const emptyFinding = ({ metadata, status }: Service): Finding => ({
  service: metadata.name,
  revision: status.revision,
});

const failed = (service: Service, lookup: Lookup | undefined): Finding => ({
  ...emptyFinding(service),
  problem: lookup?.problem ?? 'its registry was not asked',
});

function offer(
  rows: Rows,
  group: VersionGroup,
  service: Service,
  { tag, digest, releaseNotes }: FoundImage,
): Finding['available'] {
  const { name, version } = parseImageName(service.spec.image ?? '');
  const [running] = currentRevision(rows, service)?.image?.digests ?? [];
  const current = `${name}:${version}${running === undefined ? '' : `@${parseImageName(running).version}`}`;
  const obstacle =
    whyTagStays(rows, service, tag) ??
    whyJobStays(rows, service, tag) ??
    whyNotAutomatic(rows, group, service, tag);
  return {
    image: `${name}:${tag}@${digest}`,
    current,
    ...(obstacle && { obstacle }),
    ...(releaseNotes && { releaseNotes }),
  };
}

function whyJobStays(rows: Rows, service: Service, tag: string): string | undefined {
  const app = versionIn(tag) === versionIn(tagOf(service)) ? undefined : appIn(rows, appNameOf(service));
  const [job] = app === undefined ? [] : jobsLeftBehind(app, service);
  return (
    job &&
    `the job ${job.metadata.name} shares its version, and would stay at ${tagOf(job)}: change that in its file`
  );
}

function whyNotAutomatic(rows: Rows, group: VersionGroup, service: Service, tag: string): string | undefined {
  const app = updateMode(rows, service) === 'auto' ? appIn(rows, appNameOf(service)) : undefined;
  if (app === undefined) return undefined;
  const moving = versionIn(tag) === versionIn(tagOf(service)) ? [service] : group;
  const images = [...groupBy(moving, imageOf).values()];
  const [manual] = images.find((twins) => twins.every((one) => updateMode(rows, one) !== 'auto')) ?? [];
  if (manual !== undefined)
    return `${manual.metadata.name} shares its version, and is not updated automatically`;
  const names = moving.map(({ metadata }) => metadata.name);
  return obstacleToAutomatic(app, names);
}

/** The higher version to report. After a failed search, the earlier result stays. */
function higherVersion(
  rows: Rows,
  group: VersionGroup,
  service: Service,
  { higher, unsearched, releaseNotes }: FoundImage,
): Finding['higher'] {
  const tag = unsearched === undefined ? higher : service.status.update?.higher?.tag;
  if (tag === undefined) return undefined;
  const note =
    isDatabase(service) && majorOf(tag) !== majorOf(tagOf(service))
      ? 'a new major version of a database may need a migration by hand'
      : `it has no range of tags; ${hintFor(rows, { group, service, tag })}`;
  return { tag, note, ...(releaseNotes && { releaseNotes }) };
}

const majorOf = (tag: string): number | undefined => parseTag(tag)?.version[0];

interface TagChange {
  readonly group: VersionGroup;
  readonly service: Service;
  readonly tag: string;
}

function whyHeldBack(rows: Rows, move: TagChange, behind: Service, lookup: Lookup | undefined): string {
  const shares = `${behind.metadata.name} shares its version, and`;
  const unfit = whyNotUpdatable(rows, behind);
  if (unfit !== undefined) return `${shares} ${unfit}`;
  if (lookup?.problem !== undefined) return `${shares} could not be checked`;
  if (lookup !== undefined && behind.spec.update?.tags === move.service.spec.update?.tags)
    return `${shares} does not have this release yet`;
  return `${shares} does not follow the same range; ${hintFor(rows, move)}`;
}

function hintFor(rows: Rows, { group, service, tag }: TagChange): string {
  const target = hasSeveralImages(group) ? `app/${appNameOf(service)}` : service.metadata.name;
  return whyTagStays(rows, service, tag) ?? `run \`orion update ${target} --to ${tag}\``;
}
