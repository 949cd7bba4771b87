// Debian 13's Podman in a box, from the packages that `.ci/install podman-5` unpacks.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { TestEngine } from '../agent/containers/engine.ts';
import { projectRoot } from '../e2e/program.ts';
import type { Box } from '../hosts/box.ts';

const packages = join(process.env['ORION_TEST_PROGRAMS'] ?? join(projectRoot, '.orion/runtimes'), 'podman-5');

export const hasPodman5 = existsSync(join(packages, 'usr/bin/podman'));

/** `box` must have its own mounts. The packages lie over its /usr, so its agent also uses Debian 13's nft and iptables. */
export function startPodman5(box: Box): Promise<TestEngine> {
  box.inside.do('mount', '-t', 'overlay', '-o', `lowerdir=${packages}/usr:/usr`, 'none', '/usr');
  return TestEngine.start(box.prefix);
}
