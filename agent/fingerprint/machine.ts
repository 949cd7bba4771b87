// Detects the machine's runtime versions, GPUs, disks and devices.

import { existsSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { unrefClock } from '../../src/lib/clock.ts';
import { sleep } from '../../src/lib/until.ts';
import type { Workload } from '../../src/model/objects.ts';
import type { GpuUsage, MachineFacts } from '../../src/model/scheduling/machine-facts.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { Interpreters } from '../runtimes/interpreters.ts';
import { AppUsers, type UserPlaces } from '../users/app-users.ts';
import type { SystemUser } from '../users/users.ts';
import { listDevices } from './devices.ts';
import { findDisks } from './disks.ts';
import { Gpus, gpuVariables } from './gpus.ts';

const listMax = 64;
/** How long a scan waits for a GPU driver. A later result is used by the next scan. */
const driverMs = 2_000;

export class Machine {
  /** That of `--run-as`; undefined: the agent's. */
  readonly user: SystemUser | undefined;
  readonly apps: AppUsers | undefined;
  readonly interpreters: Interpreters;
  readonly #gpus = new Gpus();
  #disks: MachineFacts['disks'] = [];
  #devices: string[] = [];
  #hasGit = false;

  /** `linksDirectory` is the agent's directory for links to programs. */
  constructor(linksDirectory: string, user?: SystemUser, places?: UserPlaces) {
    this.user = user;
    this.interpreters = new Interpreters({ linksDirectory, user });
    this.apps = user && places && new AppUsers({ ...places, shared: user, interpreters: this.interpreters });
  }

  /** The user of all programs of a replica; undefined: the agent's. May throw. */
  userOf(assigned: Assigned): SystemUser | undefined {
    return this.apps?.of(assigned) ?? this.user;
  }

  get facts(): MachineFacts {
    return {
      arch: process.arch,
      gpus: this.#gpus.all.slice(0, listMax).map(({ gpu }) => gpu),
      disks: this.#disks,
      devices: this.#devices,
      git: this.#hasGit,
      runtimes: this.interpreters.versions.slice(0, listMax),
    };
  }

  /** Also finds software that was installed since the last scan. */
  async look(): Promise<void> {
    const gpus = Promise.race([this.#gpus.look(), sleep(driverMs, { clock: unrefClock })]);
    this.#devices = listDevices();
    this.#hasGit = (process.env['PATH'] ?? '').split(delimiter).some((path) => existsSync(join(path, 'git')));
    [this.#disks] = await Promise.all([findDisks(), this.interpreters.search(), gpus]);
  }

  /** Undefined without GPUs. */
  async measureGpus(): Promise<readonly GpuUsage[] | undefined> {
    if (this.#gpus.all.length === 0) return undefined;
    await this.#gpus.look();
    return this.#gpus.all.slice(0, listMax).map(({ usage }) => usage);
  }

  /** The `PATH` of a workload: first the version of the runtime that it asks for, then the agent's `path`. It always has `node` and `npm`. */
  pathFor(workload: Workload, path = '/usr/local/bin:/usr/bin:/bin'): string {
    const directories = path.split(delimiter);
    const node = dirname(process.execPath);
    if (!directories.includes(node)) directories[workload.runtime === 'node' ? 'unshift' : 'push'](node);
    const chosen = this.interpreters.directoryFor(workload);
    return [...(chosen === undefined ? [] : [chosen]), ...directories].join(delimiter);
  }

  /** Variables that expose a replica's assigned GPUs to it. */
  gpuVariables({ gpus }: Assigned): Readonly<Record<string, string>> {
    return gpus === undefined ? {} : gpuVariables(gpus, this.#gpus.all);
  }
}
