// Groups the services of an app whose images share a version, such as a server and its worker, so that
// updates move them together. It also recognises databases, which stay within their major version. Both are
// heuristics on names and tags, since a manifest does not say which tags came from one variable. Pure.

import { groupBy } from '../../../lib/group-by.ts';
import type { AppMembers } from '../../../model/apps.ts';
import type { Job, Service } from '../../../model/objects.ts';
import { fullImageName, parseImageName } from '../../../model/services/image-name.ts';
import { parseTag } from '../../../model/services/tag-forms.ts';
import { higherTags, majorsIn } from '../../../model/services/tag-ranges.ts';
import { partsOfImage } from '../../../model/services/updates.ts';
import type { UpdateTarget } from '../schema.ts';

/** Services whose images move together or not at all. */
export type VersionGroup = readonly Service[];

type Member = Service | Job;

export const imageOf = ({ spec }: Member): string => fullImageName(spec.image ?? '');

export const repositoryOf = ({ spec }: Member): string => parseImageName(spec.image ?? '').name;

/** The tag of its image, also if the image is named by a tag and a digest. */
export const tagOf = ({ spec }: Member): string => parseImageName(spec.image?.split('@')[0] ?? '').version;

export const hasSeveralImages = (group: VersionGroup): boolean => groupBy(group, imageOf).size > 1;

/** A tag without a version has its first word instead, such as `release` in `release-cuda`. */
function splitTag(tag: string): Readonly<Record<'prefix' | 'text' | 'suffix', string>> {
  const [text = ''] = tag.split('-');
  return parseTag(tag) ?? { prefix: '', text, suffix: tag.slice(text.length) };
}

export const versionIn = (tag: string): string => splitTag(tag).text;

/** The tag that `service` gets when its group moves to `to`. Where the tags of the group differ, each keeps its variant. */
export function tagInGroup(group: VersionGroup, service: Service, to: string): string {
  if (groupBy(group, tagOf).size === 1) return to;
  const [own, wanted] = [splitTag(tagOf(service)), splitTag(to)];
  const areNumbered = parseTag(tagOf(service)) !== undefined && parseTag(to) !== undefined;
  return `${(areNumbered ? own : wanted).prefix}${wanted.text}${own.suffix}`;
}

/** Publishers that package unrelated programs. The first two stand for Docker's official images. */
const catalogues = /^(library|docker\.io|linuxserver|hotio|bitnami(legacy)?|binhex|jlesage|home-operations)$/;

/** The first directory of the repository, or else its registry. Undefined for a catalogue. */
function publisherOf(service: Member): string | undefined {
  const path = repositoryOf(service).split('/');
  const registry = path.length > 1 && /[.:]|^localhost$/.test(path[0] ?? '') ? path.shift() : undefined;
  const publisher = path.length > 1 ? path[0] : registry;
  return catalogues.test(publisher ?? '') ? undefined : publisher;
}

export const haveOnePublisher = (a: Member, b: Member): boolean =>
  publisherOf(a) !== undefined && publisherOf(a) === publisherOf(b);

const databaseImages =
  /(^|\/)(postg(res|is)|pg(vect|auto)|vchord|timescale|mysql|mariadb|percona|mongo|couchdb|influxdb|neo4j|clickhouse|cockroach|cassandra|redis|valkey|(elastic|open|meili)search)[^/]*$/;

const hasDatabaseImage = (service: Member): boolean => databaseImages.test(repositoryOf(service));

export const isDatabase = (service: Member): boolean =>
  hasDatabaseImage(service) ||
  [service.metadata.name, repositoryOf(service)].some((name) => /(^|[-_/])(db|database)$/.test(name));

/** Equal versions may be chance, as with `postgres:16` and `node:16`. So they count for one publisher, or if they are distinctive. */
function shareVersion(a: Member, b: Member): boolean {
  if (imageOf(a) === imageOf(b)) return true;
  if (versionIn(tagOf(a)) !== versionIn(tagOf(b))) return false;
  const version = parseTag(tagOf(a))?.version ?? [];
  if (isDatabase(a) || isDatabase(b)) return haveOnePublisher(a, b) && version.length >= 3;
  return haveOnePublisher(a, b) || (version.length >= 3 && version.slice(1).some((number) => number > 0));
}

/** Partitions the services of one app that have an image into version groups. */
export function versionGroups(services: readonly Service[]): readonly VersionGroup[] {
  const left = new Set(services.filter(({ spec }) => spec.image !== undefined));
  const groups: VersionGroup[] = [];
  for (const first of left) {
    const group = new Set([first]);
    for (const member of group) {
      left.delete(member);
      for (const other of left) if (shareVersion(member, other)) group.add(other);
    }
    groups.push(services.filter((one) => group.has(one)));
  }
  return groups;
}

export const versionGroupOf = (services: readonly Service[], { metadata: { name } }: Service): VersionGroup =>
  versionGroups(services).find((group) => group.some((one) => one.metadata.name === name)) ?? [];

/** The members of the group that would not have the new version of another one after these updates. */
export function leftBehind(group: VersionGroup, targets: readonly UpdateTarget[]): readonly Service[] {
  const versionAfter = (member: Service): string => {
    const { image } = targets.find(({ service }) => service === member.metadata.name) ?? {};
    return versionIn(image === undefined ? tagOf(member) : partsOfImage(image).tag);
  };
  const moved = group.find((one) => versionAfter(one) !== versionIn(tagOf(one)));
  return moved === undefined ? [] : group.filter((one) => versionAfter(one) !== versionAfter(moved));
}

/** The jobs that share the version of `service`, but that no update moves: a job only follows a service with its image. */
export const jobsLeftBehind = ({ services, jobs }: AppMembers, service: Service): readonly Job[] =>
  jobs.filter(
    (job) =>
      job.spec.image !== undefined &&
      shareVersion(job, service) &&
      services.every((one) => imageOf(one) !== imageOf(job)),
  );

/**
 * The range in which `service` follows releases. A database stays within its major version, since the next one may not read its files,
 * unless the range was written for it: no service with another version has that range, too, and it names this major version or a later one.
 */
export function effectiveTagRange(services: readonly Service[], service: Service): string | undefined {
  const [range, version] = [service.spec.update?.tags, parseTag(tagOf(service))?.version];
  if (range === undefined || version === undefined) return range;
  const [major = 0] = version;
  const group = versionGroupOf(services, service);
  const others = services.filter((one) => !group.includes(one));
  const isShared = others.some((one) => one.spec.update?.tags === range);
  if (!isShared && majorsIn(range).some((named) => named >= major)) return range;
  // A database with an unknown name still has data, and a client. One that shares the version of the app is released with it.
  const storesForOthers = ({ metadata, spec }: Service): boolean =>
    (spec.volumes ?? spec.mounts) !== undefined &&
    others.some((one) => one.spec.dependsOn?.includes(metadata.name) === true);
  const isLikelyDatabase =
    !hasSeveralImages(group) && group.some((one) => isDatabase(one) || (isShared && storesForOthers(one)));
  if (!hasDatabaseImage(service) && !isLikelyDatabase) return range;
  const majorNumbers = major === 0 || /mysql|mariadb|percona|mongo/.test(imageOf(service)) ? 2 : 1;
  return `${range} =${version.slice(0, majorNumbers).join('.')}`;
}

/** Whether `tag` is its own, or a release in its range. The range may have changed since a check found the tag. */
export function followsTag(services: readonly Service[], service: Service, tag: string): boolean {
  if (tag === tagOf(service)) return true;
  const range = effectiveTagRange(services, service);
  return range !== undefined && higherTags(tagOf(service), [tag], range).length > 0;
}
