// Finds the apps and containers that would keep using the original of a conversion. Pure.
//
// A mount of `/` or of another system directory does not count, nor does a stopped container without a project that writes to the same
// path. The plan names such a container.

import { isWithin } from '../lib/posix-path.ts';
import type { DataFacts } from '../model/data-facts.ts';
import { isSystemPath } from '../model/services/system-paths.ts';
import type { Finding, Leftovers } from '../model/volumes/conversion-schema.ts';
import { validName } from './compose/translate/names.ts';
import type { HostPath } from './compose/translate/storage.ts';

/** What `orion adopt` knows about the other projects of the machine. */
export interface Neighbours {
  /** The containers of backup tools and file managers. They keep no data on the machine. */
  readonly tools: readonly string[];
  /** The paths that other projects need, whether or not they have containers. */
  readonly mounts: readonly { readonly project: string; readonly source: string }[];
}

export interface Surroundings {
  readonly project: { readonly name: string; readonly directory: string };
  readonly facts: DataFacts;
  readonly node: string | undefined;
  /** Undefined if the node has not searched for the project's containers. */
  readonly leftovers?: Leftovers | undefined;
  readonly neighbours?: Neighbours | undefined;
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

/** `path`: undefined for a volume of the engine. A monitor that mounts `/` or another directory of the system is no user. */
export function otherUsersOf(
  path: HostPath | undefined,
  finding: Finding,
  surroundings: Surroundings,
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
    .flatMap(({ app, mounts }) =>
      mounts.flatMap(({ source }) => {
        const title = `the app ${app}`;
        if (within.includes(source) || (path && isWithin(source, [path.path])))
          return { title, needsFiles: true };
        return above.includes(source) || (path && isWithin(path.path, [source]))
          ? fromAbove(title, source)
          : [];
      }),
    );
  const isTakenOver = ({ project: name, isRunning }: ForeignMount): boolean =>
    !isRunning && name !== undefined && facts.services.some(({ app }) => app === validName(name));
  // Several projects may have their files in one directory.
  const isOwn = (one: ForeignMount): boolean =>
    isOfProject(one, surroundings) &&
    (leftovers === undefined ||
      one.project === leftovers.project ||
      validName(one.project ?? '') === project.name);
  const containers = foreignMounts
    .filter((one) => !isOwn(one) && !isTakenOver(one))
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
