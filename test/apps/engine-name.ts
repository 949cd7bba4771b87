// ORION_TEST_ENGINE picks the engine of the tests of apps and builds: this machine's `podman` (the default), Debian 13's `podman-5`,
// `docker` with its classic image store, or `docker-containerd` with containerd's.

import { z } from 'zod';

export const engineName = z
  .enum(['podman', 'podman-5', 'docker', 'docker-containerd'])
  .parse(process.env['ORION_TEST_ENGINE'] ?? 'podman');
export const isDocker = engineName.startsWith('docker');
/** `.ci/install` has unpacked the engine, which then needs a box with its own mounts. */
export const isUnpacked = engineName !== 'podman';
