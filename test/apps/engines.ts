// Starts the container engine that engine-name.ts names, with one image.

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { assert, present } from '../../src/lib/assert.ts';
import { findProgram, noContainers, TestEngine } from '../agent/containers/engine.ts';
import type { Box } from '../hosts/box.ts';
import { Hosts } from '../hosts/hosts.ts';
import { whyNoNamespaces } from '../hosts/namespace.ts';
import { hasDocker, TestDocker } from './docker.ts';
import { engineName, isDocker, isUnpacked } from './engine-name.ts';
import { hasPodman5, startPodman5 } from './podman-5.ts';

/** All of busybox. It serves /www/index.html ("hello") on port 80, and has /state/first.txt ("seed") of the user 1000. */
export const image = 'localhost/busybox:1';

export interface LabEngine {
  /** Has its images and containers. */
  readonly directory: string;
  readonly socket: string;
  /** `podman ARGS` or `docker ARGS`. Throws if it fails. */
  cli(...args: readonly string[]): string;
  /** Docker stops its containers meanwhile, and Podman does not. */
  restart(meanwhile?: () => Promise<void>): Promise<void>;
  /** Only Podman. An agent restores its firewall rules with that program. */
  wrapPodman?(): string;
  remove(): Promise<void>;
}

/** Why the engine cannot run here; undefined where it can. */
export function whyNoEngine(): string | undefined {
  if (isDocker && !hasDocker) return '`.ci/install docker` has not run';
  if (engineName === 'podman-5' && !hasPodman5) return '`.ci/install podman-5` has not run';
  return noContainers() ?? whyNoNamespaces;
}

function startBare(box: Box): Promise<LabEngine> {
  if (!isUnpacked) return TestEngine.start(box.prefix);
  const mounts = '/proc/self/ns/mnt';
  assert(box.inside.do('readlink', mounts).trim() !== fs.readlinkSync(mounts), 'the box has its own mounts');
  return isDocker ? TestDocker.start(box, engineName === 'docker-containerd') : startPodman5(box);
}

/** With {@link isUnpacked}, `box` must have its own mounts. `files`: from {@link packBusybox}; they become {@link image}. */
export async function startEngine(box: Box, files: string): Promise<LabEngine> {
  const engine = await startBare(box);
  try {
    engine.cli('import', '-c', 'ENV PATH=/bin', '-c', 'CMD ["httpd","-f","-h","/www"]', files, image);
    return engine;
  } catch (error) {
    await engine.remove();
    throw error;
  }
}

export interface LoneEngine {
  readonly engine: LabEngine;
  readonly box: Box;
  /** Those of {@link image}, as a tar file. */
  readonly files: string;
  readonly close: () => Promise<void>;
}

/** An engine in a box of its own, without a cluster. */
export async function startLoneEngine(): Promise<LoneEngine> {
  const hosts = await Hosts.start(['pi-1'], { ownHostsFiles: isUnpacked });
  try {
    const [box, files] = [hosts.box('pi-1'), packBusybox(hosts.directory)];
    const engine = await startEngine(box, files);
    const close = async (): Promise<void> => {
      try {
        await engine.remove();
      } finally {
        await hosts.close();
      }
    };
    return { engine, box, files, close };
  } catch (error) {
    await hosts.close();
    throw error;
  }
}

/** Returns the path of a tar file with the files of {@link image}. */
export function packBusybox(directory: string): string {
  const root = join(directory, 'image');
  const busybox = present(findProgram('busybox'), 'busybox is installed');
  for (const name of ['bin', 'etc', 'tmp', 'www', 'state'])
    fs.mkdirSync(join(root, name), { recursive: true });
  fs.chmodSync(join(root, 'tmp'), 0o1777);
  fs.copyFileSync(busybox, join(root, 'bin/busybox'));
  for (const applet of execFileSync(busybox, ['--list'], { encoding: 'utf8' }).trim().split('\n')) {
    if (applet !== 'busybox') fs.symlinkSync('busybox', join(root, 'bin', applet));
  }
  fs.writeFileSync(join(root, 'etc/nsswitch.conf'), 'hosts: files dns\n');
  fs.writeFileSync(join(root, 'www/index.html'), 'hello\n');
  fs.writeFileSync(join(root, 'state/first.txt'), 'seed\n');
  for (const path of ['state', 'state/first.txt']) fs.chownSync(join(root, path), 1_000, 1_000);
  execFileSync('tar', ['-C', root, '-cf', `${root}.tar`, '.']);
  return `${root}.tar`;
}
