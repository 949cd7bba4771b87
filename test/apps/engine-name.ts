// ORION_TEST_ENGINE picks the engine of the tests of apps and builds: `podman` (the default), `docker` with its classic image store, or
// `docker-containerd` with containerd's.

import { z } from 'zod';

export const engineName = z
  .enum(['podman', 'docker', 'docker-containerd'])
  .parse(process.env['ORION_TEST_ENGINE'] ?? 'podman');
export const isDocker = engineName !== 'podman';
