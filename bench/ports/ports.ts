// Published ports and connections by name under orion, next to Compose. ports-main.ts measures them.

import { join } from 'node:path';
import { hasDocker } from '../../test/apps/docker.ts';
import { runIsolated } from '../homelab/isolated.ts';
import { loadImage } from './loads.ts';

export async function benchPorts(pairs: number, seconds: number): Promise<void> {
  if (process.getuid?.() !== 0 || !hasDocker || !loadImage.isAvailable)
    throw new Error('this benchmark needs root, and `.ci/install compose docker load podman`');
  if (![pairs, seconds].every((value) => Number.isInteger(value) && value > 0))
    throw new Error('PAIRS and SECONDS must be positive integers');
  await runIsolated(join(import.meta.dirname, 'ports-main.js'), [String(pairs), String(seconds)]);
}
