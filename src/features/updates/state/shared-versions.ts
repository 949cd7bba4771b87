// Finds the images of an app that share a version, and its databases. Both follow from names and tags, since a manifest does not say
// which tags came from one variable. Pure.

import { groupBy } from '../../../lib/group-by.ts';
import type { Service } from '../../../model/objects.ts';
import { fullImageName, parseImageName } from '../../../model/services/image-name.ts';
import { parseTag } from '../../../model/services/tag-forms.ts';
import { partsOfImage } from '../../../model/services/updates.ts';
import type { UpdateTarget } from '../schema.ts';

/** Services whose images move together or not at all. */
export type VersionGroup = readonly Service[];

export const imageOf = ({ spec }: Service): string => fullImageName(spec.image ?? '');

export const repositoryOf = ({ spec }: Service): string => parseImageName(spec.image ?? '').name;

/** Also of an image that is named by a tag and a digest. */
export const tagOf = ({ spec }: Service): string => parseImageName(spec.image?.split('@')[0] ?? '').version;

export const hasSeveralImages = (group: VersionGroup): boolean => groupBy(group, imageOf).size > 1;

/** A tag without a version has its first word instead, such as `release` in `release-cuda`. */
function partsOf(tag: string): Readonly<Record<'prefix' | 'text' | 'suffix', string>> {
  const [text = ''] = tag.split('-');
  return parseTag(tag) ?? { prefix: '', text, suffix: tag.slice(text.length) };
}

export const versionIn = (tag: string): string => partsOf(tag).text;

/** The tag that `service` gets when its group moves to `to`. Where the tags of the group differ, each keeps its variant. */
export function tagInGroup(group: VersionGroup, service: Service, to: string): string {
  if (groupBy(group, tagOf).size === 1) return to;
  const [own, wanted] = [partsOf(tagOf(service)), partsOf(to)];
  const areNumbered = parseTag(tagOf(service)) !== undefined && parseTag(to) !== undefined;
  return `${(areNumbered ? own : wanted).prefix}${wanted.text}${own.suffix}`;
}

/** They package unrelated programs. The first two stand for Docker's official images. */
const catalogues = /^(library|docker\.io|linuxserver|hotio|bitnami(legacy)?|binhex|jlesage|home-operations)$/;

/** The first directory of the repository, or else its registry. Undefined for a catalogue. */
function publisherOf(service: Service): string | undefined {
  const path = repositoryOf(service).split('/');
  const registry = path.length > 1 && /[.:]|^localhost$/.test(path[0] ?? '') ? path.shift() : undefined;
  const publisher = path.length > 1 ? path[0] : registry;
  return catalogues.test(publisher ?? '') ? undefined : publisher;
}

export const haveOnePublisher = (a: Service, b: Service): boolean =>
  publisherOf(a) !== undefined && publisherOf(a) === publisherOf(b);

const databaseImages =
  /(^|\/)(postg(res|is)|pg(vect|auto)|vchord|timescale|mysql|mariadb|percona|mongo|couchdb|influxdb|neo4j|clickhouse|cockroach|cassandra|redis|valkey|(elastic|open|meili)search)[^/]*$/;

const hasDatabaseImage = (service: Service): boolean => databaseImages.test(repositoryOf(service));

export const isDatabase = (service: Service): boolean =>
  hasDatabaseImage(service) ||
  [service.metadata.name, repositoryOf(service)].some((name) => /(^|[-_/])(db|database)$/.test(name));

/** Equal versions may be chance, as with `postgres:16` and `node:16`. So they count for one publisher, or if they are distinctive. */
function shareVersion(a: Service, b: Service): boolean {
  if (imageOf(a) === imageOf(b)) return true;
  if (versionIn(tagOf(a)) !== versionIn(tagOf(b))) return false;
  const version = parseTag(tagOf(a))?.version ?? [];
  if (isDatabase(a) || isDatabase(b)) return haveOnePublisher(a, b) && version.length >= 3;
  return haveOnePublisher(a, b) || (version.length >= 3 && version.slice(1).some((number) => number > 0));
}

/** Each service with an image is in one group. `services`: those of one app. */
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

/**
 * The range in which `service` follows releases. A range that services with other versions have, too, was written for the whole app.
 * It keeps a database within its major version, since the next one may not read its files.
 */
export function rangeOf(services: readonly Service[], service: Service): string | undefined {
  const { metadata, spec } = service;
  const [range, version] = [spec.update?.tags, parseTag(tagOf(service))?.version];
  if (range === undefined || version === undefined) return range;
  const group = versionGroupOf(services, service);
  const others = services.filter((one) => !group.includes(one));
  if (!others.some((one) => one.spec.update?.tags === range)) return range;
  // A database with an unknown name still has data, and a client. One that shares the version of the app is released with it.
  const storesForOthers =
    (spec.volumes ?? spec.mounts) !== undefined &&
    others.some((one) => one.spec.dependsOn?.includes(metadata.name) === true);
  const isLikely = (isDatabase(service) || storesForOthers) && !hasSeveralImages(group);
  if (!hasDatabaseImage(service) && !isLikely) return range;
  const majorNumbers = version[0] === 0 || /mysql|mariadb|percona|mongo/.test(imageOf(service)) ? 2 : 1;
  return `${range} =${version.slice(0, majorNumbers).join('.')}`;
}
