// The projects that `orion adopt` considers: those of the engine, or those whose files are below the given directories.

import { existsSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { OrionError } from '../../../lib/errors.ts';
import { isWithin } from '../../../lib/posix-path.ts';
import { composeFileIn } from '../../../project/other-tools/compose/file-names.ts';
import type { Environment } from '../../connection/context-file.ts';
import type { HostProject } from './host/projects.ts';

/** Deeper directories are data, not projects. */
const depthMax = 4;

/** A project's own subdirectories are not searched. Throws `USAGE`. */
export function directoriesBelow(given: readonly string[]): readonly string[] {
  const found = given.flatMap((root) => {
    if (statSync(root, { throwIfNoEntry: false })?.isDirectory() !== true)
      throw new OrionError('USAGE', `${root} is not a directory: for one file, run orion start FILE`);
    const below = search(realpathSync(root), 0);
    if (below.length === 0) throw new OrionError('USAGE', `there is no Compose file in or below ${root}`);
    return below;
  });
  return [...new Set(found)].sort();
}

/** Whether there are Compose projects below `path`, which is then no directory of one app. */
export const holdsProjects = (path: string): boolean =>
  statSync(path, { throwIfNoEntry: false })?.isDirectory() === true &&
  search(path, 0).some((one) => one !== path);

function search(directory: string, depth: number): readonly string[] {
  if (composeFileIn(directory) !== undefined) return [directory];
  if (depth === depthMax) return [];
  try {
    return readdirSync(directory, { withFileTypes: true })
      .filter((entry) => entry.isDirectory() && !/^(?:\.|node_modules$)/.test(entry.name))
      .flatMap(({ name }) => search(join(directory, name), depth + 1));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EACCES') return [];
    throw error;
  }
}

/** Whether Compose has started `project` from `directory`. */
export const isFrom = (project: HostProject, directory: string): boolean =>
  project.directory !== undefined && isWithin(realOrSame(project.directory), [directory]);

const realOrSame = (path: string): string => (existsSync(path) ? realpathSync(path) : path);

/** A project without containers, which is taken as its file describes it. The import gives its final name. */
export const projectIn = (directory: string, env: Environment): HostProject => ({
  name: basename(directory),
  containers: [],
  source: 'file',
  directory,
  paths: [directory],
  options: { env, profiles: [] },
  text: undefined,
  differences: [],
  obstacles: [],
  localImages: [],
  doubtfulImages: [],
  changes: [],
});
