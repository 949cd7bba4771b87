// A full homelab under orion, next to the same files under Compose. phases-main.ts has the phases.

import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { hasDocker } from '../../test/apps/docker.ts';
import { buildOf, isRelease, releasedCommits } from '../../test/released/build.ts';
import { runIsolated } from './isolated.ts';

export async function benchHomelab(args: readonly string[]): Promise<void> {
  if (process.getuid?.() !== 0 || !hasDocker)
    throw new Error('this benchmark needs root, and `.ci/install compose docker podman`');
  // The build of a release may need the host's network.
  const { release } = parseArgs({ args, options: { release: { type: 'string' } }, strict: false }).values;
  if (typeof release === 'string' && isRelease(release)) await buildOf(releasedCommits[release]);
  await runIsolated(join(import.meta.dirname, 'phases-main.js'), args);
}
