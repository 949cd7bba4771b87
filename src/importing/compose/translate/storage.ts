// The inputs that decide the mounts of a project: what the app has in the cluster, `x-orion`, and what `orion start` has decided.
//
// S1. A service keeps the form of a mount that it has, unless the user asks for protection. So a new default moves no data.
// S2. A path that a volume has replaced stays replaced, with or without protection, also for other apps on its node.
// S3. A new mount of a directory above such a path shows the volume there.
// S4. A new app is protected, and an existing one stays as it is. The option decides otherwise, or else `x-orion.protect`.

import { dirname, isWithin, relative } from '../../../lib/posix-path.ts';
import type { DataFacts, ServiceFacts, VolumeFacts } from '../../../model/data-facts.ts';
import { followLinks, type Replacement } from '../../../model/volumes/conversion.ts';
import { extensionOf, type ProjectExtension, projectExtensionSchema } from '../extension.ts';
import type { Project } from '../load/project.ts';
import { type Names, validName, volumeOfTitle } from './names.ts';

/** What becomes of a path of the node. */
export type Fate =
  | { readonly kind: 'volume'; readonly isFile?: true | undefined; readonly links?: Replacement['links'] }
  | { readonly kind: 'remote' };

/** The input from `orion start`, which imports twice: first to find the paths, then with its decision for each. */
export interface Protection {
  /** True for `--protect`, and false for `--no-protect`. */
  readonly isAsked: boolean | undefined;
  /** The node of this machine. */
  readonly localNode: string | undefined;
  /** `orion adopt` takes the app over from the containers of that node. */
  readonly isAdoption?: boolean;
  /** It may still return to Compose with the other projects of its group. */
  readonly isProvisional?: boolean;
  /** The paths to which other projects of that node write. */
  readonly writtenByOthers?: readonly string[];
  /** The same command with `--protect`. */
  readonly command?: string;
  readonly fates?: ReadonlyMap<string, Fate>;
  /** The volumes that get the data of an engine volume. */
  readonly filled?: ReadonlySet<string>;
  /** By volume: the named disks that the user has chosen in the plan. */
  readonly disks?: ReadonlyMap<string, string>;
  /** The paths that have the original of the volume which replaces them, although the project has moved. */
  readonly recognised?: ReadonlySet<string>;
  /** The app can survive, so it fails over by itself. */
  readonly isAutomatic?: boolean;
}

/** A path of the node that the app mounts as it is. */
export interface HostPath {
  readonly path: string;
  /** As the user would write it. */
  readonly title: string;
  readonly isWritable: boolean;
  readonly isInProject: boolean;
  /** The other mounted paths below it. */
  readonly inner: readonly string[];
  /** The volume that it would become. */
  readonly volume: string;
  /** A service of the app mounts it already. */
  readonly isMounted: boolean;
  /** Why it must stay. */
  readonly obstacle: string | undefined;
  /** `--move` must not rename it: it is the project's directory, or within another mounted path. */
  readonly isPinned: boolean;
}

/** A service as Compose has run it. */
export interface ComposeService {
  /** Its name in Compose. */
  readonly title: string;
  /** Its name in the cluster. */
  readonly name: string;
  /** The names that its image may have in the engine. */
  readonly images: readonly string[];
  /** The paths at which the file mounts something. */
  readonly targets: readonly string[];
  /** By target: the volumes that take the place of the file's anonymous ones. */
  readonly anonymous: ReadonlyMap<string, string>;
  readonly hasOneReplica: boolean;
}

/** What an import has found out about the data of the app. */
export interface DataReport {
  readonly isNew: boolean;
  readonly isProtected: boolean;
  /** Protection also applies to paths that the app already mounts: with `--protect`, or when it is first turned on. */
  readonly reviewsAll: boolean;
  readonly paths: readonly HostPath[];
  /** The volumes that it mounts. */
  readonly volumes: ReadonlySet<string>;
  /** The volumes that take the place of paths, by path. */
  readonly converted: ReadonlyMap<string, string | undefined>;
  /** Its named volumes, each with the name that it has in Compose. */
  readonly engineVolumes: ReadonlyMap<string, string>;
  /** The name of the project in Compose. */
  readonly composeName: string;
  readonly composeServices: readonly ComposeService[];
  /** The read-only files and directories that travel with it. */
  readonly sent: readonly string[];
  /** The containers of other projects whose namespaces it shares, each with its service, if it is in an app. */
  readonly joined: ReadonlyMap<string, string | undefined>;
  /** The volume that a path would become. */
  readonly volumeFor: (path: string) => string;
  readonly diskOf: (volume: string) => string | undefined;
  readonly hasCopies: (volume: string) => boolean;
  readonly setsSync: (volume: string) => boolean;
}

interface Inputs {
  /** Undefined for `orion import`. */
  readonly cluster: { readonly data?: DataFacts | undefined; readonly protection?: Protection } | undefined;
  readonly project: Project;
  readonly volumeNames: Names;
}

/** `path`, and the directories above it that are below `parent`. */
const directoriesBetween = (parent: string, path: string): readonly string[] =>
  isWithin(parent, [path]) ? [] : [path, ...directoriesBetween(parent, dirname(path))];

export class Storage {
  readonly extension: ProjectExtension;
  readonly isProtected: boolean;
  /** The user has chosen no protection, which later starts remember. An app of release 0.5.0 may have none without that. */
  readonly isDeclined: boolean;
  /** A user has asked for protection now, by an option or in the file. */
  readonly isProtectAsked: boolean;
  readonly reviewsAll: boolean;
  readonly app: string;
  /** The services that the app already has in the cluster. */
  readonly services: readonly ServiceFacts[];
  /** The name in Compose of each named volume. */
  readonly engineVolumes = new Map<string, string>();
  /** The titles of the paths that travel with the app. */
  readonly sent = new Set<string>();
  /** The paths that its services mount writable. */
  readonly written = new Set<string>();
  /** By the keys that `x-orion.volumes` accepts: a name in the file, or an absolute path. Undefined for a path that is no volume. */
  readonly volumeByKey = new Map<string, string | undefined>();
  paths: readonly HostPath[] = [];
  readonly composeServices: ComposeService[] = [];
  readonly #inputs: Inputs;
  readonly #volumes: ReadonlyMap<string, VolumeFacts>;
  readonly #local: readonly string[];

  /** Throws INVALID. */
  constructor(inputs: Inputs) {
    const { cluster, project } = inputs;
    const field = project.model.get('x-orion');
    this.#inputs = inputs;
    this.extension = extensionOf(field, projectExtensionSchema) ?? {};
    this.#local = (field?.get('local')?.items() ?? []).map((item) => item.filePath());
    this.app = validName(project.name);
    this.services = cluster?.data?.services.filter(({ app }) => app === this.app) ?? [];
    this.#volumes = new Map(cluster?.data?.volumes.map((one) => [one.name, one]));
    const isAsked = cluster?.protection?.isAsked;
    const isNew = this.services.length === 0;
    const wasProtected = this.services.some(({ isProtected }) => isProtected);
    const wasDeclined = this.services.some(({ declinesProtection }) => declinesProtection);
    const isConverted = [...this.#volumes.values()].some(
      ({ original }) => original?.app === this.app && original.path !== undefined,
    );
    const byDefault = isNew || wasProtected || (isConverted && !wasDeclined); // S4
    this.isProtected = cluster?.data !== undefined && (isAsked ?? this.extension.protect ?? byDefault);
    this.isProtectAsked = (isAsked ?? this.extension.protect) === true;
    this.isDeclined = cluster?.data !== undefined && !this.isProtected && (byDefault || wasDeclined);
    this.reviewsAll = this.isProtected && (isAsked === true || !wasProtected);
  }

  /** The node that has the original containers of an adopted app. */
  get adoptedOn(): string | undefined {
    const { isAdoption, localNode } = this.protection ?? {};
    return isAdoption === true ? localNode : this.services.map(({ adoptedOn }) => adoptedOn).find(Boolean);
  }

  get protection(): Protection | undefined {
    return this.#inputs.cluster?.protection;
  }

  serviceNamed(name: string): ServiceFacts | undefined {
    return this.services.find((one) => one.name === name);
  }

  volumeNamed(name: string): VolumeFacts | undefined {
    return this.#volumes.get(name);
  }

  /** Whether another app owns the volume. */
  isForeign(volume: string): boolean {
    return (this.#volumes.get(volume)?.owner ?? this.app) !== this.app;
  }

  /** The volume that a conversion has filled from this volume of the engine. */
  filledFrom(engineName: string): VolumeFacts | undefined {
    return this.#convertedHere().find(({ original }) => original?.engineVolume === engineName);
  }

  /** The named disk of a volume for which the file names none. */
  chosenDiskOf(volume: string): string | undefined {
    return this.protection?.disks?.get(volume) ?? this.#volumes.get(volume)?.original?.keptDisk;
  }

  /** S3. The volumes that have replaced paths below `parent`: the app's own, those that it mounts or has on its node, or all while that is not known. */
  replacedBelow(parent: string): readonly (Replacement & { readonly mayShare: boolean })[] {
    const known = this.#node === undefined ? [...this.#volumes.values()] : this.#convertedHere();
    return known.flatMap(({ name: volume, original }) => {
      const { app = '', path = parent } = original ?? {};
      if (path === parent || !isWithin(path, [parent])) return [];
      // A volume is named after the path within its project.
      const isProject = (directory: string): boolean =>
        volume === volumeOfTitle(app, `./${relative(directory, path)}`);
      const isAboveProject = directoriesBetween(parent, path).some(isProject);
      return { volume, path, mayShare: this.#node !== undefined && !isAboveProject };
    });
  }

  isLocal(path: string): boolean {
    return isWithin(path, this.#local);
  }

  hasLocalWithin(path: string): boolean {
    return this.#local.some((local) => isWithin(local, [path]));
  }

  /** Whether another app or project writes at, below or above `path`. */
  isWrittenByOthers(path: string): boolean {
    const { cluster, project } = this.#inputs;
    return (cluster?.data?.services ?? [])
      .flatMap(({ app, mounts }) => (app === this.app ? [] : mounts))
      .flatMap(({ source, readOnly }) => (readOnly === true ? [] : source))
      .concat(this.protection?.writtenByOthers ?? [])
      .filter((source) => !isWithin(project.directory, [source]))
      .some((source) => isWithin(source, [path]) || isWithin(path, [source]));
  }

  isInProject(path: string): boolean {
    const { directory } = this.#inputs.project;
    return directory !== '/' && isWithin(path, [directory]);
  }

  /** `path` as the user would write it. */
  titleOf(path: string): string {
    return this.isInProject(path) ? `./${relative(this.#inputs.project.directory, path)}` : path;
  }

  /** Stays the same if the project moves to another directory. */
  volumeFor(path: string): string {
    return this.#inputs.volumeNames.of(this.titleOf(path), { hasDigest: true });
  }

  /** The fate of `path`, or of the directory that it is in. */
  fateOf(path: string): Fate | undefined {
    return [...(this.protection?.fates ?? [])].find(([root]) => isWithin(path, [root]))?.[1];
  }

  /** S2. The innermost one, if a directory was converted after a directory in it. */
  replacementOf(source: string): Replacement | undefined {
    if (this.#inputs.cluster?.data === undefined) return undefined;
    const converted = this.#convertedHere();
    const links = Object.fromEntries(
      [...converted.map(({ original }) => original), ...(this.protection?.fates?.values() ?? [])].flatMap(
        (one) => (one !== undefined && 'links' in one ? Object.entries(one.links ?? {}) : []),
      ),
    );
    for (let path = followLinks(source, links); path !== '/'; path = dirname(path)) {
      const own = this.#volumes.get(this.volumeFor(path));
      const found =
        own?.owner === this.app
          ? own
          : (converted.find(({ original }) => original?.path === path) ?? this.#convertedBeforeMove(path));
      if (found !== undefined) return { volume: found.name, path, isFile: found.original?.isFile, links };
      const fate = this.protection?.fates?.get(path);
      if (fate?.kind === 'volume') return { volume: this.volumeFor(path), path, isFile: fate.isFile, links };
    }
    return undefined;
  }

  /** The volume of another app that has replaced `path` on some node, while the node of this app is not known. */
  replacedSomewhere(path: string): VolumeFacts | undefined {
    if (this.#node !== undefined) return undefined;
    return [...this.#volumes.values()].find(
      ({ original }) =>
        original?.path !== undefined && original.app !== this.app && isWithin(path, [original.path]),
    );
  }

  /** The dashboard names a volume after its absolute path. Once the project is in another directory, only the end of that path matches. */
  #convertedBeforeMove(path: string): VolumeFacts | undefined {
    if (!this.isInProject(path)) return undefined;
    const [nearest] = [...this.#volumes.values()]
      .filter(
        ({ name, original: { app, path: former = '' } = {} }) =>
          app === this.app &&
          name === this.#inputs.volumeNames.ofPath(former) &&
          former.endsWith(this.titleOf(path).slice(1)) &&
          !this.written.has(former) &&
          !this.isInProject(former),
      )
      .sort((a, b) => (a.original?.path?.length ?? 0) - (b.original?.path?.length ?? 0));
    return nearest;
  }

  get #node(): string | undefined {
    return this.services.find((one) => one.node !== undefined)?.node ?? this.protection?.localNode;
  }

  /** The converted volumes that this app made or mounts, or whose originals are on its node. */
  #convertedHere(): readonly VolumeFacts[] {
    const mounted = new Set(this.services.flatMap(({ volumes }) => volumes));
    const node = this.#node;
    return [...this.#volumes.values()].filter(
      ({ name, original }) =>
        original !== undefined && (original.app === this.app || original.node === node || mounted.has(name)),
    );
  }
}
