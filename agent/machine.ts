// What the agent finds on its machine for workloads: versions of runtimes, graphics processors, disks.

import { setTimeout as sleep } from 'node:timers/promises';
import type { Assigned } from '../src/protocol/agent.ts';
import type { GpuUsage, MachineFacts } from '../src/protocol/machine-facts.ts';
import type { Workload } from '../src/protocol/objects.ts';
import { findDisks } from './hardware/disks.ts';
import { Gpus, gpuVariables } from './hardware/gpus.ts';
import { Interpreters } from './interpreters.ts';

const listMax = 64;
/** How long a look waits for the driver of a graphics processor, in milliseconds: a later answer counts with the next look. */
const driverMs = 2_000;

export class Machine {
  readonly interpreters: Interpreters;
  readonly #gpus = new Gpus();
  #disks: MachineFacts['disks'] = [];

  /** `linksDirectory`: of the agent, for links to programs. */
  constructor(linksDirectory: string) {
    this.interpreters = new Interpreters({ linksDirectory });
  }

  get facts(): MachineFacts {
    return {
      arch: process.arch,
      gpus: this.#gpus.all.slice(0, listMax).map(({ gpu }) => gpu),
      disks: this.#disks,
      runtimes: this.interpreters.versions.slice(0, listMax),
    };
  }

  /** Finds also what was installed since the last time. */
  async look(): Promise<void> {
    const gpus = Promise.race([this.#gpus.look(), sleep(driverMs, undefined, { ref: false })]);
    [this.#disks] = await Promise.all([findDisks(), this.interpreters.search(), gpus]);
  }

  /** What the graphics processors do; undefined: there are none. */
  async measureGpus(): Promise<readonly GpuUsage[] | undefined> {
    if (this.#gpus.all.length === 0) return undefined;
    await this.#gpus.look();
    return this.#gpus.all.slice(0, listMax).map(({ usage }) => usage);
  }

  /** `PATH` of a workload that asks for a version of its runtime, so that what it starts has the same one. */
  pathFor(workload: Workload, path: string | undefined): string | undefined {
    const folder = this.interpreters.folderFor(workload);
    return folder === undefined ? path : [folder, path].filter(Boolean).join(':');
  }

  /** Variables that show a replica the graphics processors that it has for itself. */
  gpuVariables({ gpus }: Assigned): Readonly<Record<string, string>> {
    return gpus === undefined ? {} : gpuVariables(gpus, this.#gpus.all);
  }
}
