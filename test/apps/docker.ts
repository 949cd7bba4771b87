// A current Docker in a box, from the packages that `.ci/install docker` unpacks.
//
// D1. It uses no program, setting or socket of a Docker that this machine may have.
// D2. It changes only the network and the mounts of its box, and `remove` deletes its files and cgroups.

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { basename, join } from 'node:path';
import { removeTestDirectory } from '../e2e/leftovers.ts';
import { projectRoot } from '../e2e/program.ts';
import { until } from '../e2e/until.ts';
import type { Box } from '../hosts/box.ts';

const packages = join(process.env['ORION_TEST_PROGRAMS'] ?? join(projectRoot, '.orion/runtimes'), 'docker');

const cgroupRoot = '/sys/fs/cgroup';

export const hasDocker = fs.existsSync(join(packages, 'usr/sbin/dockerd'));

/**
 * The packages need their own C library, so they lie over /usr, in a mount namespace that only Docker has. It still sees what the
 * agent mounts in the box. dockerd would raise the kernel's key limits, and containerd would create /opt/containerd.
 */
const startScript = `mount -t overlay -o "lowerdir=$0/usr:/usr" none /usr
mount --bind -o ro /proc/sys/kernel /proc/sys/kernel
for directory in /opt /usr/local /etc/docker; do [ ! -d $directory ] || mount -t tmpfs none $directory; done
exec dockerd "$@"`;

export const dockerdCommand = [
  'unshare',
  '--mount',
  '--propagation=slave',
  'sh',
  '-ec',
  startScript,
  packages,
] as const;

/** Docker's CLI, which needs the same C library. */
export const dockerCommand = [
  ...'unshare --mount --propagation=slave sh -ec'.split(' '),
  'mount -t overlay -o "lowerdir=$0/usr:/usr" none /usr; exec docker "$@"',
  packages,
] as const;

export class TestDocker {
  readonly directory: string;
  readonly socket: string;
  readonly #command: readonly string[];
  #daemon: ChildProcess;

  private constructor(box: Box, usesContainerdStore: boolean) {
    this.directory = fs.mkdtempSync(join(box.directory, 'orion-docker-'));
    this.socket = join(this.directory, 'socket');
    this.#command = [
      ...box.prefix,
      ...dockerdCommand,
      `--host=unix://${this.socket}`,
      `--data-root=${join(this.directory, 'root')}`,
      `--feature=containerd-snapshotter=${usesContainerdStore}`,
      '--exec-opt=native.cgroupdriver=cgroupfs',
      `--cgroup-parent=/${basename(this.directory)}`,
    ];
    this.#daemon = this.#spawn();
  }

  #spawn(): ChildProcess {
    const [program = '', ...args] = this.#command;
    const log = fs.openSync(join(this.directory, 'log'), 'a');
    const daemon = spawn(program, args, { env: this.#environment, stdio: ['ignore', log, log] });
    fs.closeSync(log);
    return daemon;
  }

  #responds(): Promise<unknown> {
    return until('Docker responds', () => fs.existsSync(this.socket) && this.cli('version'), 60_000);
  }

  /** `box` must have its own mounts. It gets an empty /run. */
  static async start(box: Box, usesContainerdStore: boolean): Promise<TestDocker> {
    box.inside.do('sh', '-ec', 'mount -t tmpfs none /run; mount --make-rshared /');
    const engine = new TestDocker(box, usesContainerdStore);
    try {
      await engine.#responds();
      return engine;
    } catch (error) {
      const log = fs.readFileSync(join(engine.directory, 'log'), 'utf8');
      await engine.#close();
      throw new Error(`Docker did not start:\n${log}`, { cause: error });
    }
  }

  /** `docker ARGS`. Paths must be absolute. */
  cli(...args: readonly string[]): string {
    const command = [`--target=${this.#daemon.pid}`, '--mount', '--net', '/usr/bin/docker', ...args];
    return execFileSync('nsenter', command, { env: this.#environment, encoding: 'utf8', stdio: 'pipe' });
  }

  /** As at a reboot, it stops all containers, and starts those whose policy asks for it. */
  async restart(meanwhile?: () => Promise<void>): Promise<void> {
    if (this.#daemon.kill('SIGTERM')) await once(this.#daemon, 'exit');
    await meanwhile?.();
    this.#daemon = this.#spawn();
    await this.#responds();
  }

  async remove(): Promise<void> {
    try {
      const containers = this.cli('ps', '--all', '--quiet').match(/\w+/g);
      if (containers !== null) this.cli('rm', '--force', ...containers);
    } finally {
      await this.#close();
    }
  }

  get #environment(): NodeJS.ProcessEnv {
    return {
      PATH: '/usr/sbin:/usr/bin:/sbin:/bin',
      HOME: this.directory,
      DOCKER_HOST: `unix://${this.socket}`,
      container: 'orion', // Keeps dockerd from loading an AppArmor profile into the kernel.
    };
  }

  async #close(): Promise<void> {
    if (this.#daemon.kill('SIGTERM')) await once(this.#daemon, 'exit');
    // cgroup v1 has a tree for each controller.
    for (const tree of ['', ...fs.readdirSync(cgroupRoot)]) {
      const own = join(cgroupRoot, tree, basename(this.directory));
      if (fs.existsSync(own)) execFileSync('find', [own, '-type', 'd', '-delete']);
    }
    await removeTestDirectory(this.directory);
  }
}
