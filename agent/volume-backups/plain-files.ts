// Looks at the files of a repository that is a path. Each run of restic first derives its key, which takes half a second by design,
// but the names of locks and snapshots need no key.
//
// The result is undefined for any other location and after any failure. The caller then asks restic, which also explains the failure.
// A child process does the reading, since a share may hang.

import { join } from 'node:path';
import { isPath } from '../../src/model/volumes/targets.ts';
import { quickTool, tryRun } from '../../src/platform/process/run.ts';

const timeoutMs = 2_000;

/** Also fails without restic, since this node then cannot use the repository. */
const keyFilesScript = 'command -v restic && exec cat "$1"/config "$1"/keys/*';

async function look(
  location: string,
  command: readonly string[],
  signal: AbortSignal,
): Promise<string | undefined> {
  if (!isPath(location)) return undefined;
  const options = { ...quickTool, timeoutMs, graceMs: 0, signal, encoding: 'latin1' } as const;
  const { stdout, error } = await tryRun(command, options);
  return error === undefined ? stdout : undefined;
}

/** The content of all files that `restic cat config` reads. */
export const readKeyFiles = (location: string, signal: AbortSignal): Promise<string | undefined> =>
  look(location, ['/bin/sh', '-c', keyFilesScript, 'sh', location], signal);

/** The names of these files are their ids. */
export async function readIds(
  location: string,
  kind: 'locks' | 'snapshots',
  signal: AbortSignal,
): Promise<readonly string[] | undefined> {
  const names = await look(location, ['ls', '-A', `${join(location, kind)}/`], signal);
  return names?.split('\n').filter((name) => name !== '');
}
