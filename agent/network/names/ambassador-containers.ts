// Creates, connects and starts the container of one ambassador (ambassadors.ts).
//
// C1. It has the address that its service has on this node, so a client that has resolved the name once follows a move.
// C2. It has Compose's name if that is free or only reserved, since Traefik derives the names of routers and services from it.
// C3. It is replaced only if its labels or names change, or it lacks a port. Its networks change while it runs.

import { hash128 } from '../../../src/lib/hash.ts';
import { sortedJson } from '../../../src/lib/sorted-json.ts';
import { type Engine, ignoreMissing, isStatus } from '../../../src/platform/engine/engine.ts';
import type { Claimant } from '../../runtimes/containers/address-book.ts';
import type { Addresses } from '../../runtimes/containers/addresses.ts';
import { disconnect } from '../../runtimes/containers/compose-networks.ts';
import { labelNames, updaterLabels } from '../../runtimes/containers/container-body.ts';
import {
  type Listed,
  listContainers,
  nameForAmbassador,
  nameOf,
} from '../../runtimes/containers/container-list.ts';
import type { FixedAddress } from '../../runtimes/containers/container-network.ts';
import type { Wanted } from './ambassador-plan.ts';
import { idleImage, idlePath } from './idle-image.ts';

const definitionLabel = 'orion.definition';
const exposedLabel = 'orion.exposed';

const definitionOf = ({ name, labels, variables, names }: Wanted): string =>
  hash128(sortedJson([name ?? '', labels, variables, names]) ?? '');

/** C3. The ports of an image are unknown while its service moves. */
export const isCurrent = ({ Labels }: Listed, wanted: Wanted): boolean =>
  Labels[definitionLabel] === definitionOf(wanted) &&
  wanted.exposed.every((port) => Labels[exposedLabel]?.split(',').includes(port));

export class AmbassadorContainers {
  readonly #engine: Engine;
  readonly #addresses: Addresses;
  readonly #agentId: string;

  constructor(engine: Engine, addresses: Addresses, agentId: string) {
    this.#engine = engine;
    this.#addresses = addresses;
    this.#agentId = agentId;
  }

  /** `found`: its container, if that is current. `reserved`: the fixed addresses of all services. Returns its id, and whether it has changed. */
  async provide(
    wanted: Wanted,
    found: Listed | undefined,
    reserved: readonly string[],
  ): Promise<{ readonly id: string; readonly hasChanged: boolean }> {
    const id = found?.Id ?? (await this.#create(wanted, reserved));
    const joined = found ? Object.keys(found.NetworkSettings?.Networks ?? {}) : [wanted.networks[0]?.name];
    const missing = wanted.networks.filter(({ name }) => !joined.includes(name));
    const surplus = joined.filter((one) => wanted.networks.every(({ name }) => name !== one));
    for (const network of missing) {
      await this.#lease(wanted, network, reserved, (EndpointConfig) =>
        this.#post(`/networks/${network.name}/connect`, { Container: id, EndpointConfig }),
      );
    }
    for (const network of surplus) await disconnect(this.#engine, network ?? '', id);
    if (found === undefined) await this.#takeName(id, wanted);
    if (found?.State !== 'running') {
      await this.#post(`/containers/${id}/start`).catch(async (error: unknown) => {
        this.#addresses.onStartFailed(this.#ownNameOf(wanted), error);
        await this.remove(id); // Its network or its address may be gone.
        throw error;
      });
    }
    return { id, hasChanged: found?.State !== 'running' || missing.length + surplus.length > 0 };
  }

  async remove(id: string): Promise<void> {
    await this.#engine.perform({ method: 'DELETE', path: `/containers/${id}?force=1` }).catch(ignoreMissing);
  }

  #ownNameOf({ service }: Wanted): string {
    return nameForAmbassador(this.#agentId, service);
  }

  async #create(wanted: Wanted, reserved: readonly string[]): Promise<string> {
    const { service, labels, variables, exposed } = wanted;
    const [network = { name: '', aliases: [] }] = wanted.networks;
    const path = await this.#engine.versioned(`/containers/create?name=${this.#ownNameOf(wanted)}`);
    const { Id } = await this.#lease(wanted, network, reserved, (endpoint) =>
      this.#engine.ask<{ readonly Id: string }>({
        method: 'POST',
        path,
        body: {
          Image: idleImage,
          Cmd: [idlePath],
          User: '65534:65534',
          StopSignal: 'SIGKILL',
          Env: Object.entries(variables).map(([name, value]) => `${name}=${value}`),
          ExposedPorts: Object.fromEntries(exposed.map((port) => [port, {}])),
          Labels: {
            ...labels,
            ...updaterLabels,
            [labelNames.agent]: this.#agentId,
            [labelNames.ambassador]: service,
            [labelNames.volumes]: 'removable',
            [definitionLabel]: definitionOf(wanted),
            [exposedLabel]: exposed.join(),
          },
          HostConfig: {
            NetworkMode: network.name,
            CapDrop: ['ALL'],
            ReadonlyRootfs: true,
            Sysctls: { 'net.ipv4.ip_forward': '1' },
          },
          NetworkingConfig: { EndpointsConfig: { [network.name]: endpoint } },
        },
      }),
    );
    return Id;
  }

  /** Attaches it with the address of its service (C1). */
  #lease<T>(
    wanted: Wanted,
    { name, aliases, address }: Wanted['networks'][number],
    reserved: readonly string[],
    attach: (endpoint: Partial<FixedAddress> & { readonly Aliases: readonly string[] }) => Promise<T>,
  ): Promise<T> {
    const claimant: Claimant = {
      container: this.#ownNameOf(wanted),
      assignmentId: undefined,
      replica: { service: wanted.service, index: 0 },
      asked: { own: address === undefined ? [] : [address], reserved },
    };
    return this.#addresses.lease(name, claimant, (fixed) => attach({ Aliases: aliases, ...fixed }));
  }

  /** C2. A placeholder only reserves the name (M2 of ../../runtimes/containers/names.ts). */
  async #takeName(id: string, { name }: Wanted): Promise<void> {
    if (name === undefined) return;
    const holder = (await listContainers(this.#engine, this.#agentId)).find((one) => nameOf(one) === name);
    if (holder !== undefined && labelNames.placeholder in holder.Labels) await this.remove(holder.Id);
    await this.#post(`/containers/${id}/rename?name=${encodeURIComponent(name)}`).catch((error: unknown) => {
      if (!isStatus(error, 409, 500)) throw error; // Docker and Podman: another container has it.
    });
  }

  #post(path: string, body?: object): Promise<void> {
    return this.#engine.perform({ method: 'POST', path, ...(body && { body }) });
  }
}
