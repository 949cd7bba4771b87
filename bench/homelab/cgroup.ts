// The cgroup of one machine, in every hierarchy of the host. It counts the machine's CPU time, and can slow its daemons down.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { until } from '../../test/e2e/until.ts';

/** The CPU weights of the daemons, as under systemd. */
const weights = { peer: 1_000, agent: 400, others: 100 } as const;

/** `daemons` has orion and the engine, and `shell` the user's commands. Docker adds the containers next to them. */
export type Slice = `daemons/${keyof typeof weights}` | 'shell';

export const sliceOf = (daemon: string): Slice =>
  daemon === 'peer' || daemon === 'agent' ? `daemons/${daemon}` : 'daemons/others';

const root = '/sys/fs/cgroup';
const isUnified = fs.existsSync(join(root, 'cgroup.controllers'));
const periodMicroseconds = 100_000;

export class Cgroup {
  /** Its directory, by the mount point of each hierarchy. */
  readonly directories = new Map<string, string>();

  constructor(name: string) {
    for (const line of fs.readFileSync('/proc/self/cgroup', 'utf8').trim().split('\n')) {
      const [, controllers = '', own = ''] = line.split(':');
      const mount = isUnified ? root : join(root, controllers.replace('name=', '') || 'unified');
      // In version 2, a cgroup that has processes passes no controllers on.
      if (fs.existsSync(mount)) this.directories.set(mount, join(mount, isUnified ? '' : own, name));
    }
  }

  create(): void {
    const slices = ['', 'shell', 'daemons', ...Object.keys(weights).map(sliceOf)];
    for (const directory of slices.flatMap((slice) => this.#pathsOf(slice))) {
      fs.mkdirSync(directory);
      for (const file of ['cpuset.cpus', 'cpuset.mems']) {
        if (!isUnified && fs.existsSync(join(directory, file)))
          fs.writeFileSync(join(directory, file), fs.readFileSync(join(directory, '..', file)));
      }
    }
    for (const parent of isUnified ? ['.', 'daemons'] : [])
      fs.writeFileSync(this.#fileOf(`${parent}/cgroup.subtree_control`), '+cpu');
    for (const [daemon, weight] of Object.entries(weights)) {
      const file = this.#fileOf(`${sliceOf(daemon)}/${isUnified ? 'cpu.weight' : 'cpu.shares'}`);
      fs.writeFileSync(file, String(isUnified ? weight : Math.round(weight * 10.24)));
    }
  }

  /** Starts the program behind it in the cgroup, under the same pid. */
  prefix(slice: Slice | ''): readonly string[] {
    const moves = this.#pathsOf(slice).map((directory) => `echo 0 > '${directory}/cgroup.procs'`);
    return ['sh', '-ec', `${moves.join('\n')}\nexec "$@"`, 'sh'];
  }

  get cpuMs(): number {
    const text = fs.readFileSync(this.#fileOf(isUnified ? 'cpu.stat' : 'cpuacct.usage'), 'utf8');
    return Number(/\d+/.exec(text)?.[0]) / (isUnified ? 1e3 : 1e6);
  }

  limitDaemons(cores: number): void {
    const file = this.#fileOf(isUnified ? 'daemons/cpu.max' : 'daemons/cpu.cfs_quota_us');
    fs.writeFileSync(file, String(cores * periodMicroseconds));
  }

  /** Call after its processes were killed. Resolves when they are gone. */
  async remove(): Promise<void> {
    await until('the cgroup of a machine is empty', () => {
      const directories = this.#pathsOf('').filter(fs.existsSync).flatMap(deepestFirst);
      // In version 1, a container that was paused for a copy dies only when it is thawed.
      for (const file of directories.map((one) => join(one, 'freezer.state')).filter(fs.existsSync))
        fs.writeFileSync(file, 'THAWED');
      for (const directory of directories) fs.rmdirSync(directory);
      return true;
    });
  }

  #pathsOf(name: string): readonly string[] {
    return [...this.directories.values()].map((directory) => join(directory, name));
  }

  #fileOf(name: string): string {
    const file = this.#pathsOf(name).find(fs.existsSync);
    if (file === undefined) throw new Error(`no cgroup of this host has the file ${name}`);
    return file;
  }
}

function deepestFirst(directory: string): readonly string[] {
  const children = fs.readdirSync(directory, { withFileTypes: true }).filter((one) => one.isDirectory());
  return [...children.flatMap(({ name }) => deepestFirst(join(directory, name))), directory];
}
