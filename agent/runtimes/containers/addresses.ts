// Gives containers their addresses on the networks of apps and on the engine's shared networks (address-book.ts). Programs such as nginx
// resolve a name only once, so a service must be found at the same address after a crash or an update.
//
// Docker chooses the address itself on a network that was created without a subnet, as by orion 0.3.0. The book then records its choice.
//
// What the network of an app needs on its node:
// - With Podman, `aardvark-dns`, or with its CNI backend the plugin `dnsname`. Otherwise names do not resolve.
// - With Podman, `netavark` 1.9 or newer, or an agent and an engine that are root. Otherwise, when a container ends, the
//   others of its app may lose DNS and their gateway for about a minute.
// - `nftables`, and an agent that is root or the user of a rootless engine. Otherwise names also lead to unready containers,
//   and after a start-first update, the old address leads nowhere.

import { join } from 'node:path';
import { messageOf } from '../../../src/lib/errors.ts';
import { jobNameOf } from '../../../src/model/jobs/jobs.ts';
import { type Engine, ignoreMissing, isStatus } from '../../../src/platform/engine/engine.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import { isolatedApp } from '../isolated.ts';
import type { RuntimeOptions } from '../runtime.ts';
import { AddressBook, type Claimant, type Lease } from './address-book.ts';
import { labelNames } from './container-body.ts';
import { indexOf, type Listed, listContainers, ownNameOf } from './container-list.ts';
import type { FixedAddress } from './container-network.ts';
import { type NetworkState, subnetLabel, subnetOf } from './subnets.ts';

/** The messages of Docker and Podman. A port that is taken has other ones. */
const takenPattern = /Address already in use|is already allocated to container/;
const noSubnetPattern = /user configured subnets/;
const triesMax = 3;

export class Addresses {
  readonly book: AddressBook;
  readonly #engine: Engine;
  readonly #agentId: string;
  /** Their containers may not exist yet. */
  readonly #pending = new Set<Claimant>();
  /** The names of containers whose addresses the engine chooses at their start. */
  readonly #unknown = new Set<string>();
  /** Addresses that the engine has refused, although it shows no container that has them. */
  readonly #refused = new Set<string>();
  #hasAdopted = false;
  #turn: Promise<unknown> = Promise.resolve();
  /** Called when the book may have changed. A container that has got an address waits for it. Must not reject. */
  onChange: (() => Promise<void>) | undefined;

  constructor(engine: Engine, { agentId, directory }: Pick<RuntimeOptions, 'agentId' | 'directory'>) {
    this.book = new AddressBook(join(directory, 'addresses.json'));
    this.#engine = engine;
    this.#agentId = agentId;
  }

  /** `attach` creates or connects the container. It gets no address if none could be claimed: the engine then chooses one. */
  async lease<T>(
    network: string,
    claimant: Claimant,
    attach: (address: FixedAddress | undefined) => Promise<T>,
  ): Promise<T> {
    const attachAnywhere = (): Promise<T> => {
      this.#unknown.add(claimant.container);
      return attach(undefined);
    };
    this.#pending.add(claimant);
    try {
      const claim = (): Promise<Lease | undefined> => retried(() => this.#claim(network, claimant));
      const lease = await this.#inTurn(claim).catch(() => undefined);
      if (lease === undefined) return await attachAnywhere();
      await this.onChange?.();
      return await attach({ IPAMConfig: { IPv4Address: lease.address }, MacAddress: lease.mac });
    } catch (error) {
      if (noSubnetPattern.test(messageOf(error))) {
        this.book.revoke(network, claimant.container);
        return await attachAnywhere();
      }
      this.leave(network, claimant.container);
      throw error;
    } finally {
      this.#pending.delete(claimant);
    }
  }

  leave(network: string, container: string): void {
    this.book.release(network, container);
    void this.onChange?.();
  }

  /** The names of the other containers that hold an address of the replica, or held it last. */
  predecessorsOf({ container, replica }: Claimant): readonly string[] {
    if (replica === undefined) return [];
    const names = this.book.networks
      .flatMap(({ leases }) => leases)
      .filter((lease) => lease.replica?.service === replica.service && lease.replica.index === replica.index)
      .flatMap((lease) => lease.container ?? []);
    return [...new Set(names)].filter((name) => name !== container);
  }

  /** If its address was the cause, the next start gets another one. */
  onStartFailed(container: string, error: unknown): void {
    if (!takenPattern.test(messageOf(error))) return;
    for (const { name, leases } of this.book.networks) {
      for (const lease of leases) if (lease.container === container) this.#refused.add(lease.address);
      this.book.revoke(name, container);
    }
  }

  /** Records the addresses that the engine has chosen, also for an earlier agent. Never rejects: the next call retries. */
  async adopt(): Promise<void> {
    if (this.#hasAdopted && this.#unknown.size === 0) return;
    await this.#inTurn(() => this.#adoptAll()).catch(() => {});
    await this.onChange?.();
  }

  async #adoptAll(): Promise<void> {
    const { containers, names } = await this.#list();
    const networks = containers.flatMap(({ NetworkSettings }) =>
      Object.keys(NetworkSettings?.Networks ?? {}),
    );
    for (const network of new Set(networks)) {
      if (network !== 'bridge' && network !== 'podman') await this.#read(network, containers);
    }
    const started = new Set(containers.filter(({ State }) => State === 'running').map(ownNameOf));
    for (const name of this.#unknown) if (started.has(name) || !names.has(name)) this.#unknown.delete(name);
    this.#hasAdopted = true;
  }

  async #claim(network: string, claimant: Claimant): Promise<Lease | undefined> {
    const { containers, names } = await this.#list();
    const state = await this.#read(network, containers);
    if (state === undefined) return undefined;
    const lacksSubnet = this.#isOwn(state) && state.Labels?.[subnetLabel] === undefined;
    if (lacksSubnet && !(await this.#engine.isPodman())) return undefined;
    const used = Object.values(state.Containers ?? {}).map(({ IPv4Address }) => withoutPrefix(IPv4Address));
    return this.book.claim(network, claimant, {
      containers: names,
      addresses: new Set([...used, ...this.#refused]),
    });
  }

  /** The containers of apps. `names` also has those that are being created, and the ambassadors. */
  async #list(): Promise<{ readonly containers: readonly Listed[]; readonly names: ReadonlySet<string> }> {
    const pending = (): readonly string[] => [...this.#pending].map(({ container }) => container);
    const before = pending();
    const all = await listContainers(this.#engine, this.#agentId);
    const containers = all.filter(({ Labels }) => (Labels[labelNames.app] ?? isolatedApp) !== isolatedApp);
    const holders = [...containers, ...all.filter(({ Labels }) => labelNames.ambassador in Labels)];
    return { containers, names: new Set([...before, ...pending(), ...holders.map(ownNameOf)]) };
  }

  /** Updates the book from the engine. Undefined unless the network is a bridge with IPv4. */
  async #read(network: string, containers: readonly Listed[]): Promise<NetworkState | undefined> {
    const state = await this.#engine.ask<NetworkState>({ path: `/networks/${network}` }).catch(ignoreMissing);
    const subnet = state?.Driver === 'bridge' ? subnetOf(state) : undefined;
    if (state === undefined || subnet === undefined) return undefined;
    this.book.open({ name: network, ...subnet, isOwn: this.#isOwn(state) });
    for (const one of containers) {
      const { IPv4Address = '', MacAddress: mac = '' } = state.Containers?.[one.Id] ?? {};
      if (IPv4Address !== '')
        this.book.adopt(network, { address: withoutPrefix(IPv4Address), mac, ...claimantOf(one) });
    }
    return state;
  }

  #isOwn({ Labels }: NetworkState): boolean {
    return Labels?.[labelNames.agent] === this.#agentId;
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#turn.then(work);
    this.#turn = done.catch(() => {});
    return done;
  }
}

/** Podman may respond with an internal error if a container is removed meanwhile, as a predecessor often is. */
async function retried<T>(read: () => Promise<T>): Promise<T> {
  for (let tries = 1; ; tries += 1) {
    try {
      return await read();
    } catch (error) {
      if (tries === triesMax || !isStatus(error, 500)) throw error;
    }
  }
}

export function claimantFor(
  container: string,
  { assignmentId, service, index, site }: Pick<Assigned, 'assignmentId' | 'service' | 'index' | 'site'>,
  isHook: boolean,
): Claimant {
  const subnets = site?.subnets ?? [];
  const own = isHook
    ? []
    : [...subnets.flatMap(({ address }) => address ?? []), ...(site?.former?.own ?? [])];
  const reserved = [...subnets.flatMap((one) => one.reserved), ...(site?.former?.reserved ?? [])];
  const asked = site && { asked: { own, reserved } };
  if (isHook) return { container, assignmentId: undefined, replica: undefined, ...asked };
  return {
    container,
    assignmentId,
    replica: jobNameOf(service) === undefined ? { service, index } : undefined,
    ...asked,
  };
}

export function claimantOf(listed: Listed): Claimant {
  const { Labels } = listed;
  const assigned = {
    assignmentId: Labels[labelNames.assignment] ?? '',
    service: Labels[labelNames.service] ?? '',
    index: indexOf(listed),
  };
  return claimantFor(ownNameOf(listed), assigned, labelNames.command in Labels);
}

const withoutPrefix = (address: string): string => address.split('/')[0] ?? '';
