// How the projects of one machine depend on each other: through paths, volumes and networks. Pure.

import type { ComposeDraft } from '../../../importing/compose/compose.ts';
import { shortNameOf } from '../../../importing/image-ports.ts';
import { isWithin } from '../../../model/security/privileges.ts';
import { isSystemPath } from '../../../model/services/system-paths.ts';
import type { HostProject } from './host/projects.ts';

/** A project with its import. */
export interface Subject {
  /** Of its app. */
  readonly name: string;
  readonly project: HostProject;
  /** Undefined if the import has failed, or was not tried. */
  readonly draft: ComposeDraft | undefined;
  /** The reasons to leave it that do not depend on other projects. */
  readonly obstacles: readonly string[];
  /** An earlier command has begun its conversion. */
  readonly isBegun: boolean;
}

const backupTools = /backup|restic|backrest|borg|kopia|duplica(?:ti|cy|ity)/;
const fileManagers = /filebrowser|filestash|filegator|cloudcmd/;
/** These work on the files of other apps, however much of their data that is. */
const mediaApps = /arr$|jellyfin|plex|emby|torrent|transmission|deluge|sabnzbd|nzbget|samba|syncthing/;
const proxies = /^(?:traefik|caddy.*|haproxy|nginx-proxy.*|npmplus|swag|zoraxy|bunkerweb)$/;

const unique = (texts: readonly string[]): readonly string[] => [...new Set(texts)];

/** The items of a drafted service's lists, as far as the plan reads them. */
interface Items {
  readonly mounts: { readonly source?: string };
  readonly ports: { readonly publish?: number; readonly protocol?: string };
  readonly networks: { readonly name: string; readonly engine?: string };
  readonly devices: string | { readonly source: string; readonly optional?: true };
}

/** Those of all its services. */
export const itemsOf = <Field extends keyof Items>(
  { draft }: Subject,
  field: Field,
): readonly Items[Field][] =>
  (draft?.services ?? []).flatMap((service) => (service.get(field) as Items[Field][] | undefined) ?? []);

export const isInCluster = ({ draft }: Subject): boolean => draft?.data.isNew === false;

const imagesOf = ({ project, draft }: Subject): readonly string[] =>
  [
    ...project.containers.map(({ image }) => image),
    ...(draft?.services ?? []).flatMap((service) => (service.get('image') as string | undefined) ?? []),
  ].map(shortNameOf);

/** The paths of the machine that it mounts. */
export const pathsOf = (subject: Subject): readonly string[] =>
  unique([
    ...subject.project.containers.flatMap(({ mounts }) =>
      mounts.flatMap(({ type, source }) => (type === 'bind' ? source : [])),
    ),
    ...itemsOf(subject, 'mounts').flatMap(({ source }) => source ?? []),
  ]);

/** The paths that `--protect` copies or has copied, including those of the engine's volumes. */
export const dataOf = ({ project, draft }: Subject): readonly string[] =>
  unique([
    ...(draft?.data.paths ?? []).flatMap(({ path, isWritable, obstacle }) =>
      isWritable && obstacle === undefined ? path : [],
    ),
    ...[...(draft?.data.converted ?? [])].flatMap(([key, volume]) =>
      key.startsWith('/') && volume !== undefined ? key : [],
    ),
    ...project.containers.flatMap(({ mounts }) =>
      mounts.flatMap(({ type, source }) => (type === 'volume' ? source : [])),
    ),
  ]);

export const overlaps = (a: string, b: string): boolean => isWithin(a, [b]) || isWithin(b, [a]);

/** `path` is in one of `parents`, and is not that parent itself. */
const isBelow = (path: string, parents: readonly string[]): boolean =>
  parents.some((parent) => parent !== path && isWithin(path, [parent]));

interface Tool {
  /** The projects whose data it mounts from above. */
  readonly covered: readonly Subject[];
  readonly replacement: string;
}

/**
 * Defined for a backup tool or file manager that mounts a parent of other projects' data. One without a known name must mount the
 * directory of another project, or all data of two. Any other project shares the paths, which then stay where they are.
 */
export function toolOf(subject: Subject, all: readonly Subject[]): Tool | undefined {
  if (isInCluster(subject)) return undefined;
  const images = imagesOf(subject);
  const isBackup = [subject.name, ...images].some((name) => backupTools.test(name));
  const isKnown = isBackup || images.some((image) => fileManagers.test(image));
  const parents = pathsOf(subject).filter((path) => isKnown || !isSystemPath(path));
  const covered = all.filter((one) => one !== subject && dataOf(one).some((path) => isBelow(path, parents)));
  const isTool =
    isKnown ||
    (!images.some((image) => mediaApps.test(image)) &&
      (covered.some(({ draft }) => draft !== undefined && isBelow(draft.directory, parents)) ||
        covered.filter((one) => dataOf(one).every((path) => isBelow(path, parents))).length > 1));
  if (covered.length === 0 || !isTool) return undefined;
  const [backups, files] = ['back up with x-orion.backup', 'reach files with `orion cp`'];
  return {
    covered,
    replacement: isBackup ? backups : isKnown ? files : `${backups}, and ${files}`,
  };
}

export const isProxy = (subject: Subject): boolean => {
  const published = [
    ...subject.project.containers.flatMap(({ ports }) => ports.map((one) => one.published)),
    ...itemsOf(subject, 'ports').map(({ publish }) => publish),
  ];
  return published.includes(443) || imagesOf(subject).some((image) => proxies.test(image));
};

const engineVolumesOf = ({ project, draft }: Subject): readonly string[] => [
  ...project.containers.flatMap(({ mounts }) => mounts.flatMap(({ volume }) => volume ?? [])),
  ...(draft?.data.engineVolumes.values() ?? []),
];

export const sharedVolumeOf = (a: Subject, b: Subject): string | undefined =>
  engineVolumesOf(a).find((volume) => engineVolumesOf(b).includes(volume));

const networksOf = (subject: Subject): readonly string[] =>
  [
    ...subject.project.containers.flatMap(({ networks }) => networks),
    ...itemsOf(subject, 'networks').map(({ name }) => name),
  ].filter((name) => !['bridge', 'host', 'none', 'podman'].includes(name));

export const sharedNetworksOf = (a: Subject, b: Subject): readonly string[] =>
  unique(networksOf(a).filter((name) => networksOf(b).includes(name)));

/** Whether its app would still be on this network of the engine. */
export const staysOn = (subject: Subject, network: string): boolean =>
  itemsOf(subject, 'networks').some(({ name, engine }) => name === network && engine !== undefined);

/** Whether a container of `subject` is in the network namespace of one of `other`, such as a VPN's. */
export const joins = (subject: Subject, other: Subject): boolean =>
  subject.project.containers.some(({ networkMode }) =>
    other.project.containers.some(({ id, name }) =>
      [id, name].some((one) => networkMode === `container:${one}`),
    ),
  );
