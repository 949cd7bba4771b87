// The inputs that decide the mounts of a project: what the app has in the cluster, `x-orion`, and what `orion start --protect` has decided.
//
// S1. A service keeps the form of a mount that it has, unless the user asks for protection. So a new default moves no data.
// S2. A path that a volume has replaced stays replaced, with or without protection, also for other apps on its node.

import { dirname, relative } from '../../../lib/posix-path.ts';
import type { DataFacts, ServiceFacts, VolumeFacts } from '../../../model/data-facts.ts';
import { isWithin } from '../../../model/security/privileges.ts';
import type { Replacement } from '../../../model/volumes/conversion.ts';
import { extensionOf, type ProjectExtension, projectExtensionSchema } from '../extension.ts';
import type { Project } from '../load/project.ts';
import { type Names, validName } from './names.ts';

/** What becomes of a path of the node. */
export type Fate =
  | { readonly kind: 'volume'; readonly isFile?: true | undefined }
  | { readonly kind: 'remote' };

/** The part of `orion start` in an import. It imports once to learn the paths, and again with their fates. */
export interface Protection {
  /** `--protect` was given. */
  readonly isAsked: boolean;
  /** The node of this machine. */
  readonly localNode: string | undefined;
  /** The same command with `--protect`. */
  readonly command?: string;
  readonly fates?: ReadonlyMap<string, Fate>;
  /** The volumes that get the data of an engine volume. */
  readonly filled?: ReadonlySet<string>;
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
  /** The app needs it at its place even after a conversion. */
  readonly isPinned: boolean;
}

/** What an import has found out about the data of the app. */
export interface DataReport {
  readonly isNew: boolean;
  readonly isProtected: boolean;
  /** Protection applies to the paths that the app mounts already, too. */
  readonly reviewsAll: boolean;
  /** It could be protected, and its file does not decide that. */
  readonly isOpen: boolean;
  readonly paths: readonly HostPath[];
  /** The volumes that it mounts. */
  readonly volumes: ReadonlySet<string>;
  /** Its named volumes, each with the name that it has in Compose. */
  readonly engineVolumes: ReadonlyMap<string, string>;
  /** The read-only files and directories that travel with it. */
  readonly sent: readonly string[];
  readonly hasCopies: (volume: string) => boolean;
}

interface Surroundings {
  /** Undefined for `orion import`. */
  readonly cluster: { readonly data?: DataFacts | undefined; readonly protection?: Protection } | undefined;
  readonly project: Project;
  readonly volumeNames: Names;
}

export class Storage {
  readonly extension: ProjectExtension;
  /** The cluster knows the forms of mounts that came with feature level 4. */
  readonly isCurrent: boolean;
  readonly isProtected: boolean;
  readonly reviewsAll: boolean;
  readonly app: string;
  /** Those of the app in the cluster. */
  readonly services: readonly ServiceFacts[];
  readonly engineVolumes = new Map<string, string>();
  readonly sent = new Set<string>();
  /** The paths that its services mount writable. */
  readonly written = new Set<string>();
  /** The volumes by what `x-orion.volumes` may call them: a name in the file, or an absolute path. */
  readonly keys = new Map<string, string | undefined>();
  paths: readonly HostPath[] = [];
  readonly #surroundings: Surroundings;
  readonly #volumes: ReadonlyMap<string, VolumeFacts>;
  readonly #local: readonly string[];

  /** Throws INVALID. */
  constructor(surroundings: Surroundings) {
    const { cluster, project } = surroundings;
    const field = project.model.get('x-orion');
    this.#surroundings = surroundings;
    this.extension = extensionOf(field, projectExtensionSchema) ?? {};
    this.#local = (field?.get('local')?.items() ?? []).map((item) => item.filePath());
    this.app = validName(project.name);
    this.isCurrent = cluster === undefined || cluster.data !== undefined;
    this.services = cluster?.data?.services.filter(({ app }) => app === this.app) ?? [];
    this.#volumes = new Map(cluster?.data?.volumes.map((one) => [one.name, one]));
    const isAsked = cluster?.protection?.isAsked === true;
    const wasProtected = this.services.some(({ isProtected }) => isProtected);
    const isConverted = [...this.#volumes.values()].some(({ original }) => original?.app === this.app);
    this.isProtected =
      cluster?.data !== undefined && (isAsked || (this.extension.protect ?? (wasProtected || isConverted)));
    this.reviewsAll = this.isProtected && (isAsked || !wasProtected);
  }

  get protection(): Protection | undefined {
    return this.#surroundings.cluster?.protection;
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

  /** The volume that `--protect` has filled from this volume of the engine. */
  filledFrom(engineName: string): VolumeFacts | undefined {
    return this.#convertedHere().find(({ original }) => original?.engineVolume === engineName);
  }

  isLocal(path: string): boolean {
    return isWithin(path, this.#local);
  }

  hasLocalWithin(path: string): boolean {
    return this.#local.some((local) => isWithin(local, [path]));
  }

  /** Whether a service of another app writes at, below or above `path`. */
  isWrittenByOthers(path: string): boolean {
    const { cluster, project } = this.#surroundings;
    return (cluster?.data?.services ?? [])
      .flatMap(({ app, mounts }) => (app === this.app ? [] : mounts))
      .filter(({ source, readOnly }) => readOnly !== true && !isWithin(project.directory, [source]))
      .some(({ source }) => isWithin(source, [path]) || isWithin(path, [source]));
  }

  isInProject(path: string): boolean {
    const { directory } = this.#surroundings.project;
    return directory !== '/' && isWithin(path, [directory]);
  }

  /** `path` as the user would write it. */
  titleOf(path: string): string {
    return this.isInProject(path) ? `./${relative(this.#surroundings.project.directory, path)}` : path;
  }

  /** Stays the same if the project moves to another directory. */
  volumeFor(path: string): string {
    return this.#surroundings.volumeNames.of(this.titleOf(path), { hasDigest: true });
  }

  /** The fate of `path`, or of the directory that it is in. */
  fateOf(path: string): Fate | undefined {
    return [...(this.protection?.fates ?? [])].find(([root]) => isWithin(path, [root]))?.[1];
  }

  /** S2. The innermost one, if a directory was converted after a directory in it. */
  replacementOf(source: string): Replacement | undefined {
    if (this.#surroundings.cluster?.data === undefined) return undefined;
    const converted = this.#convertedHere();
    for (let path = source; path !== '/'; path = dirname(path)) {
      const own = this.#volumes.get(this.volumeFor(path));
      const found = own?.owner === this.app ? own : converted.find(({ original }) => original?.path === path);
      if (found !== undefined) return { volume: found.name, path, isFile: found.original?.isFile };
      const fate = this.protection?.fates?.get(path);
      if (fate?.kind === 'volume') return { volume: this.volumeFor(path), path, isFile: fate.isFile };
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

  get #node(): string | undefined {
    return this.services.find((one) => one.node !== undefined)?.node ?? this.protection?.localNode;
  }

  /** The volumes whose originals are those that this app would find. */
  #convertedHere(): readonly VolumeFacts[] {
    const mounted = new Set(this.services.flatMap(({ volumes }) => volumes));
    const node = this.#node;
    return [...this.#volumes.values()].filter(
      ({ name, original }) =>
        original !== undefined && (original.app === this.app || original.node === node || mounted.has(name)),
    );
  }
}
