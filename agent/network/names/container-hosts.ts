// Updates the hosts files of running containers, so that they find services that were created after their start.
//
// C1. Only a file that the engine has made for the container is written, never one that a service mounts at /etc/hosts.
// C2. The user of a rootless engine can replace that file, so it must belong to that user.

import * as fs from 'node:fs';
import { isErrno } from '../../../src/lib/errors.ts';
import { type Engine, isStatus } from '../../../src/platform/engine/engine.ts';
import { agentLimits } from '../../limits.ts';
import { labelNames } from '../../runtimes/containers/container-body.ts';
import { listContainers } from '../../runtimes/containers/container-list.ts';
import { type Hosts, writeHosts } from './hosts-file.ts';
import { renamedHosts } from './renamed-hosts.ts';

export class ContainerHosts {
  readonly #engine: Engine;
  readonly #agentId: string;
  /** The hosts last written to each container, by its id. */
  #written = new Map<string, Hosts>();

  constructor(engine: Engine, agentId: string) {
    this.#engine = engine;
    this.#agentId = agentId;
  }

  /** Throws the first failure, after it has tried every container. */
  async update(hosts: Hosts): Promise<void> {
    const written = new Map<string, Hosts>();
    const failures: unknown[] = [];
    for (const { Id, State, Labels } of await listContainers(this.#engine, this.#agentId)) {
      if (State !== 'running') continue;
      try {
        const renamed = JSON.parse(Labels[labelNames.renamed] ?? '{}') as Record<string, string>;
        if (this.#written.get(Id) !== hosts) await this.#write(Id, renamedHosts(hosts, renamed));
        written.set(Id, hosts);
      } catch (error) {
        if (!isStatus(error, 404) && !isErrno(error, 'ENOENT')) failures.push(error); // Otherwise it is gone.
      }
    }
    this.#written = written;
    if (failures.length > 0) throw failures[0];
  }

  async #write(container: string, hosts: Hosts): Promise<void> {
    const { HostsPath: path } = await this.#engine.ask<{ readonly HostsPath?: string }>({
      path: `/containers/${container}/json`,
    });
    if (path?.includes(`/${container}/`) !== true) return; // C1
    const { uid } = fs.statSync(this.#engine.socket);
    const { O_RDWR, O_NOFOLLOW, O_NONBLOCK } = fs.constants;
    const file = fs.openSync(path, O_RDWR | O_NOFOLLOW | O_NONBLOCK);
    try {
      const found = fs.fstatSync(file);
      const isOwn = found.isFile() && (uid === 0 || found.uid === uid); // C2
      if (isOwn && found.size <= agentLimits.hostsFileBytesMax) writeHosts(file, hosts);
    } finally {
      fs.closeSync(file);
    }
  }
}
