// Reports which of the paths that containers mount this node has, and which have files. It is stateless: the leader polls it.
//
// A developer can plant a symbolic link in a directory that developers may mount, and so ask for any path. Such a link is not followed
// out of these directories. Its path counts as present, and mounts/guard.ts refuses it at the start.

import { isWithin } from '../../src/lib/posix-path.ts';
import { pathLimits, type PathState, type RequiredPath } from '../../src/model/scheduling/path-schema.ts';
import { outermostOf } from '../../src/model/security/privileges.ts';
import { isSystemPath } from '../../src/model/services/system-paths.ts';
import { readMountedShares } from '../../src/platform/fs/mounted-shares.ts';
import type { BodyOf } from '../../src/protocol/agent/declare.ts';
import { checkPaths, findFiles, listShares } from '../../src/protocol/agent/paths.ts';
import type { AgentModule } from '../module.ts';
import { awaitedMountOf } from '../mounts/expected-mounts.ts';
import { identifyFiles } from './files.ts';
import { locate, type Location } from './locate.ts';

/** A slower file system counts as unresponsive until the next request. */
const timeoutMs = 3_000;
/** Each walk may run a process. */
const walksMax = 8;

export const pathModule: AgentModule = ({ serve }) => {
  serve(checkPaths, async (request) => ({ states: await statesOf(request) }));
  serve(listShares, () => ({ shares: readMountedShares().slice(0, pathLimits.pathsMax) }));
  serve(findFiles, async ({ paths, directories }) => {
    const located = paths.map((path) => ({ path }));
    const ids = await examine(located, directories, ({ path }, location) => identifyFiles(path, location));
    return ids.every((id) => id !== undefined) ? { ids } : {};
  });
};

export const statesOf = ({ paths, directories }: BodyOf<typeof checkPaths>): Promise<PathState[]> =>
  examine(paths, directories, stateOf);

async function examine<Result>(
  paths: readonly RequiredPath[],
  directories: readonly string[],
  resultOf: (required: RequiredPath, location: Location) => Promise<Result>,
): Promise<Result[]> {
  const roots = await Promise.all(outermostOf(directories).map((one) => locate(one, { timeoutMs })));
  const permitted = [...directories, ...roots.flatMap((one) => (one.kind === 'found' ? one.path : []))];
  const isPermitted = (step: string): boolean =>
    isWithin(step, permitted) || permitted.some((one) => isWithin(one, [step]));
  const results: Result[] = [];
  const queue = paths.entries();
  const work = async (): Promise<void> => {
    for (const [at, required] of queue) {
      const mayVisit = isWithin(required.path, directories) ? isPermitted : undefined;
      results[at] = await resultOf(required, await locate(required.path, { timeoutMs, mayVisit }));
    }
  };
  await Promise.all(Array.from({ length: walksMax }, work));
  return results;
}

async function stateOf({ remote }: RequiredPath, location: Location): Promise<PathState> {
  if (location.kind !== 'found') return location.kind === 'barred' ? 'present' : location.kind;
  if (remote === true && !location.isOnNetwork) return 'missing';
  return isSystemPath(location.path) || (await awaitedMountOf(location.path)) === undefined
    ? 'present'
    : 'missing';
}
