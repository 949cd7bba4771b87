// Finds the apps that follow a conversion to its volume, and the apps and containers that would keep using the original. Pure.
//
// A mount of `/` or of another system directory does not count, nor does a stopped container without a project that writes to the same
// path. The plan names such a container.

import { isWithin } from '../lib/posix-path.ts';
import type { DataFacts, ServiceFacts } from '../model/data-facts.ts';
import { isSystemPath } from '../model/services/system-paths.ts';
import type { Finding, Leftovers } from '../model/volumes/conversion-schema.ts';
import { validName } from './compose/translate/names.ts';
import type { HostPath } from './compose/translate/storage.ts';
import type { Use } from './sharing.ts';

/** What `orion adopt` knows about the other projects of the machine. */
export interface Neighbours {
  /** The containers of backup tools and file managers. They keep no data on the machine. */
  readonly tools: readonly string[];
  /** The paths that other projects need, whether or not they have containers. */
  readonly mounts: readonly {
    readonly project: string;
    readonly source: string;
    readonly isWritable: boolean;
  }[];
  /** The paths that become volumes only once all projects are apps, since several share them, or nothing needs to stop for the copy. */
  readonly deferred?: readonly string[];
  /** The containers of the projects that are stopped and adopted together with this one. */
  readonly bound?: readonly string[];
}

/** How far a conversion may go beyond the writable paths of its own app. */
export interface Reach {
  /** A user has asked for protection. It then includes libraries, and apps that have neither asked for it nor declined it. */
  readonly isAsked: boolean;
  /** The apps that must stay as they are. */
  readonly skipped?: readonly string[];
  readonly holdsProjects: (directory: string) => boolean;
  /** By mounted path: the same without symbolic links. */
  readonly realPaths: ReadonlyMap<string, string>;
}

export interface Surroundings {
  readonly project: { readonly name: string; readonly directory: string };
  readonly facts: DataFacts;
  readonly node: string | undefined;
  /** Undefined if the node has not searched for the project's containers. */
  readonly leftovers?: Leftovers | undefined;
  readonly neighbours?: Neighbours | undefined;
  /** Undefined: no other app changes. */
  readonly reach?: Reach | undefined;
}

export interface OtherUser {
  /** Such as `the app player`. */
  readonly title: string;
  /** False if it can do without the files while the app is away. */
  readonly needsFiles: boolean;
}

export type ForeignMount = NonNullable<Finding['foreignMounts']>[number];

export const isOfProject = ({ project: name, directory }: ForeignMount, { project }: Surroundings): boolean =>
  name !== undefined && (validName(name) === project.name || directory === project.directory);

export const servicesOn = ({ facts, node }: Omit<Surroundings, 'project'>): DataFacts['services'] =>
  facts.services.filter((one) => (one.node ?? node) === node);

export const useOf = (use: Omit<Use, 'real'>, { reach }: Surroundings): Use => ({
  ...use,
  real: reach?.realPaths.get(use.source) ?? use.source,
});

/** Only a Compose app finds the volume at its next start. One that runs on another node has other files at that path. */
function mayFollow(
  service: ServiceFacts,
  mount: ServiceFacts['mounts'][number],
  { node, reach }: Surroundings,
): boolean {
  const {
    app,
    containerName,
    isProtected,
    declinesProtection,
    everyNode,
    localPaths = [],
    appNode = node,
  } = service;
  const { source, shared, optional, propagation } = mount;
  if (reach === undefined || reach.skipped?.includes(app) === true || containerName === undefined)
    return false;
  const isWilling = isProtected || (reach.isAsked && declinesProtection !== true);
  const isPlain = (everyNode ?? shared ?? optional ?? propagation) === undefined && !isSystemPath(source);
  return isWilling && isPlain && appNode === node && !localPaths.includes(source);
}

/** The mounts of other apps that a conversion can change. */
export const followersOf = (surroundings: Surroundings): readonly Use[] =>
  servicesOn(surroundings)
    .filter(({ app }) => app !== surroundings.project.name)
    .flatMap((service) =>
      service.mounts
        .filter((mount) => mayFollow(service, mount, surroundings))
        .map(({ source, readOnly }) =>
          useOf({ app: service.app, source, isWritable: readOnly !== true }, surroundings),
        ),
    );

/**
 * `path`: undefined for a volume of the engine. `following`: the mounts that get the volume. A monitor that mounts `/` or another
 * directory of the system is no user.
 */
export function otherUsersOf(
  path: HostPath | undefined,
  finding: Finding,
  surroundings: Surroundings,
  following: readonly Use[] = [],
): readonly OtherUser[] {
  const { project, facts, leftovers, neighbours } = surroundings;
  const { within = [], above = [], foreignMounts = [] } = finding;
  // A file manager that mounts all projects would otherwise prevent every conversion.
  const fromAbove = (title: string, parent: string): OtherUser | [] =>
    isSystemPath(parent)
      ? []
      : { title, needsFiles: path?.isInProject !== true || isWithin(parent, [project.directory]) };
  const apps = servicesOn(surroundings)
    .filter(({ app }) => app !== project.name)
    .flatMap((service) =>
      service.mounts.flatMap((mount) => {
        const [{ source }, title] = [mount, `the app ${service.app}`];
        if (following.some((one) => one.source === source) && mayFollow(service, mount, surroundings))
          return [];
        if (within.includes(source) || (path && isWithin(source, [path.path])))
          return { title, needsFiles: true };
        return above.includes(source) || (path && isWithin(path.path, [source]))
          ? fromAbove(title, source)
          : [];
      }),
    );
  const isTakenOver = ({ container, project: name = container, isRunning }: ForeignMount): boolean =>
    !isRunning && facts.services.some(({ app }) => app === validName(name));
  // Several projects may have their files in one directory.
  const isOwn = (one: ForeignMount): boolean =>
    isOfProject(one, surroundings) &&
    (leftovers === undefined ||
      one.project === leftovers.project ||
      validName(one.project ?? '') === project.name);
  const containers = foreignMounts
    .filter(
      (one) =>
        !isOwn(one) &&
        !isTakenOver(one) &&
        !(path === undefined && neighbours?.bound?.includes(one.container)),
    )
    .flatMap(({ container, project: name, isRunning, isWritable, parent }) => {
      const title = `the container ${container}`;
      if ((parent !== undefined || !isWritable) && neighbours?.tools.includes(container) === true)
        return { title, needsFiles: false };
      if (parent !== undefined) return fromAbove(title, parent);
      // A stopped writer without a project may be the app itself, from before it had a Compose file.
      return { title, needsFiles: name !== undefined || isRunning || !isWritable };
    });
  const projects = (neighbours?.mounts ?? [])
    .filter(({ source }) => path && (isWithin(source, [path.path]) || isWithin(path.path, [source])))
    .map((one) => ({ title: `the project ${one.project}`, needsFiles: true }));
  return [...apps, ...containers, ...projects];
}
