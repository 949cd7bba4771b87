// An owner's everyday commands under orion, next to their counterparts. daily-main.ts measures them.

import { join } from 'node:path';
import { hasDocker } from '../../test/apps/docker.ts';
import { runIsolated } from '../homelab/isolated.ts';
import { parseSetting } from './setting.ts';

export const dailyUsage =
  'daily [ROW|GROUP...] [--rounds COUNT] [--size FACTOR] [--file-kib KIB] [--engine docker|podman] [--disks memory|real] [--apps COUNT] [--megabits RATE] [--remote] [--before BUILD] [--keep]';

export async function benchDaily(args: readonly string[]): Promise<void> {
  const { engine } = parseSetting(args);
  if (process.getuid?.() !== 0 || (engine === 'docker' && !hasDocker))
    throw new Error('this benchmark needs root, curl, and `.ci/install base compose docker podman restic`');
  await runIsolated(join(import.meta.dirname, 'daily-main.js'), args);
}
