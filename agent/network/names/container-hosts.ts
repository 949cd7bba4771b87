// Updates the hosts files of running containers, so that they find services that were created after their start.
//
// C1. Only a file that the engine has made for the container is written, never one that a service mounts at /etc/hosts.
// C2. The user of a rootless engine can replace that file, so it must belong to that user.

import * as fs from 'node:fs';
import { isErrno } from '../../../src/lib/errors.ts';
import type { SharedNetworks } from '../../../src/model/network/shared-network-schema.ts';
import { memberOf } from '../../../src/model/network/shared-networks.ts';
import { type Engine, isStatus } from '../../../src/platform/engine/engine.ts';
import { agentLimits } from '../../limits.ts';
import { labelNames } from '../../runtimes/containers/container-body.ts';
import { listContainers } from '../../runtimes/containers/container-list.ts';
import { isolatedApp } from '../../runtimes/isolated.ts';
import { type Hosts, writeHosts } from './hosts-file.ts';
import { renamedHosts } from './renamed-hosts.ts';
import { sharedHosts } from './shared-hosts.ts';

interface Written {
  /** The container's hosts file. */
  readonly path: string | undefined;
  /** The names of other apps that the container got from shared networks. */
  readonly seen: Hosts;
}

export class ContainerHosts {
  readonly #engine: Engine;
  readonly #agentId: string;
  /** The hosts last written to each container, by its id. */
  #written = new Map<string, Written>();

  constructor(engine: Engine, agentId: string) {
    this.#engine = engine;
    this.#agentId = agentId;
  }

  /** Throws the first failure, after it has tried every container. */
  async update(hosts: Hosts, shared?: SharedNetworks): Promise<void> {
    const written = new Map<string, Written>();
    const failures: unknown[] = [];
    for (const { Id, State, Labels } of await listContainers(this.#engine, this.#agentId)) {
      if (State !== 'running' || Labels[labelNames.app] === isolatedApp || labelNames.ambassador in Labels)
        continue;
      try {
        const renamed = JSON.parse(Labels[labelNames.renamed] ?? '{}') as Record<string, string>;
        const before = this.#written.get(Id);
        const path = before === undefined ? await this.#pathOf(Id) : before.path;
        // A hook keeps the shared names that it was created with.
        const service = labelNames.command in Labels ? '' : (Labels[labelNames.service] ?? '');
        const seen = sharedHosts(shared, service);
        const member = shared && memberOf(shared, service);
        const isShared = (name: string): boolean =>
          before?.seen.has(name) === true || member?.ownNames.includes(name.toLowerCase()) === false;
        // Also without a change: the engine makes the file again when it restarts the container.
        if (path !== undefined)
          this.#write(path, new Map([...renamedHosts(hosts, renamed), ...seen]), isShared);
        written.set(Id, { path, seen });
      } catch (error) {
        if (!isStatus(error, 404) && !isErrno(error, 'ENOENT')) failures.push(error); // Otherwise it is gone.
      }
    }
    this.#written = written;
    if (failures.length > 0) throw failures[0];
  }

  async #pathOf(container: string): Promise<string | undefined> {
    const { HostsPath: path } = await this.#engine.ask<{ readonly HostsPath?: string }>({
      path: `/containers/${container}/json`,
    });
    return path?.includes(`/${container}/`) === true ? path : undefined; // C1
  }

  #write(path: string, hosts: Hosts, isShared: (name: string) => boolean): void {
    const { uid } = fs.statSync(this.#engine.socket);
    const { O_RDWR, O_NOFOLLOW, O_NONBLOCK } = fs.constants;
    const file = fs.openSync(path, O_RDWR | O_NOFOLLOW | O_NONBLOCK);
    try {
      const found = fs.fstatSync(file);
      const isOwn = found.isFile() && (uid === 0 || found.uid === uid); // C2
      if (isOwn && found.size <= agentLimits.hostsFileBytesMax) writeHosts(file, hosts, undefined, isShared);
    } finally {
      fs.closeSync(file);
    }
  }
}
