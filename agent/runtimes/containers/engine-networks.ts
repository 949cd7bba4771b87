// The engine's side of the networks that apps share (src/model/network/shared-networks.ts).
//
// E1. A container with `engine` also joins the engine's network of that name, where it meets containers that orion does not run. It joins
//     before it starts, or while it runs if the network or the setting appears later. A failure to join never stops it.
// E2. The network of its app keeps the default route and answers names first. Only Docker 28 and later have such an order, so
//     on other engines, a container lacks the names that another member has in its own app.
// E3. Only a bridge is joined: another driver would put all its ports on the LAN.
// E4. The proxy reaches the ports that only an image exposes at the container's address, so sharing them needs no new container.
//     The same holds for the other ports on which a container listens.
// E5. Under strict isolation, a container whose networks are all internal joins none that leads outside.

import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '../../../src/lib/errors.ts';
import { groupBy } from '../../../src/lib/group-by.ts';
import { hash128 } from '../../../src/lib/hash.ts';
import { isContainerBridge } from '../../../src/model/network/service-address.ts';
import {
  networkNameSchema,
  sharedNetworkLimits,
  type SharedNetworks,
} from '../../../src/model/network/shared-network-schema.ts';
import { foundPortOf, hidingNames, memberOf } from '../../../src/model/network/shared-networks.ts';
import { type Engine, ignoreMissing } from '../../../src/platform/engine/engine.ts';
import { Updater } from '../../network/updater.ts';
import type { Endpoint, RuntimeOptions } from '../runtime.ts';
import type { Claimant } from './address-book.ts';
import { type Addresses, claimantOf } from './addresses.ts';
import { isAppNetwork, isLinkName } from './app-bridges.ts';
import { closeSharedBridge, forgetBridge } from './bridge-firewall.ts';
import { labelNames } from './container-body.ts';
import { listContainers } from './container-list.ts';
import { createNetwork, type NetworkState, type Subnet, subnetOf } from './subnets.ts';

interface Network extends NetworkState {
  readonly Id: string;
  readonly Name: string;
  readonly Driver: string;
  readonly Internal?: boolean;
  readonly Options?: Readonly<Record<string, string>> | null;
}

interface PodmanNetwork {
  readonly name: string;
  readonly network_interface?: string;
}

interface Inspected {
  readonly Image: string;
  readonly Config?: { readonly ExposedPorts?: object | null } | null;
  readonly HostConfig?: { readonly PortBindings?: object | null };
  readonly NetworkSettings?: {
    readonly Networks?: Readonly<
      Record<string, { readonly IPAddress?: string; readonly Aliases?: readonly string[] | null }>
    > | null;
  };
}

/** An engine network that a service asks to join. */
type Membership = NonNullable<SharedNetworks['members'][string]['engine']>[number];

interface Replica {
  readonly container: string;
  readonly service: string;
  readonly assignmentId: string;
  readonly claimant: Claimant;
  /** The networks on which its ambassador still has its address. */
  readonly awaited: readonly string[];
}

interface Options extends Pick<RuntimeOptions, 'agentId' | 'onReport'> {
  /** K3 of kept.ts. */
  readonly holderOf?: (container: string) => string | undefined;
}

/** That of Docker 28. */
const orderedApiMinor = 48;

const bridgeOption = 'com.docker.network.bridge.name';

export class EngineNetworks {
  readonly #engine: Engine;
  readonly #addresses: Addresses;
  readonly #options: Options;
  readonly #updater = new Updater(() => this.#update().catch(() => {})); // The next scan retries.
  #shared: SharedNetworks | undefined;
  /** Until the network rows have arrived, no container leaves a network. */
  #hasRows = false;
  /** Networks are shared, or were until the last scan, so a container may have to join or leave one. */
  #hadMembers = false;
  #networks: readonly Network[] = [];
  /** Of all networks, also those that are no bridges. */
  #names: ReadonlySet<string> = new Set();
  /** The networks whose bridge has a name that the user chose. */
  #customNamed: ReadonlySet<string> = new Set();
  /** By assignment. */
  readonly #endpoints = new Map<string, Endpoint & { readonly container: string }>();
  readonly #warnings = new Map<string, readonly string[]>();
  /** Called when `joinable`, `bridges` or `joinsCustomBridge` may have changed. */
  onChange: (() => void) | undefined;

  constructor(engine: Engine, addresses: Addresses, options: Options) {
    this.#engine = engine;
    this.#addresses = addresses;
    this.#options = options;
  }

  /** The names of the networks that a container can join. */
  get joinable(): readonly string[] {
    return this.#networks.map(({ Name }) => Name).slice(0, sharedNetworkLimits.engineNetworksMax);
  }

  /** Their subnets, by name. */
  get subnets(): Readonly<Record<string, Subnet>> {
    const networks = this.#networks.slice(0, sharedNetworkLimits.engineNetworksMax);
    return Object.fromEntries(
      networks.flatMap((one) => {
        const subnet = subnetOf(one);
        return subnet === undefined ? [] : [[one.Name, subnet] as const];
      }),
    );
  }

  /** The interfaces of the networks that containers join. Docker before 28 may route them through these, despite E2. */
  get bridges(): readonly string[] {
    return this.#networks
      .filter(({ Name }) => this.#memberships.some(({ name }) => name === Name))
      .map(({ Id }) => `br-${Id.slice(0, 12)}`)
      .filter((name) => /^br-[\da-f]+$/.test(name));
  }

  /** The interfaces of the networks that this agent creates if the node lacks them. They follow from the rows alone. */
  get sharedBridges(): readonly { readonly bridge: string; readonly isInternal: boolean }[] {
    const created = this.#memberships.filter(({ creates }) => creates);
    return [...groupBy(created, ({ name }) => name)].map(([name, all]) => ({
      bridge: this.#bridgeOf(name),
      isInternal: all.every(({ internal }) => internal !== undefined),
    }));
  }

  has(service: string): boolean {
    return this.#shared !== undefined && memberOf(this.#shared, service) !== undefined;
  }

  joinsAny(service: string): boolean {
    return this.#membershipsOf(service).length > 0;
  }

  /** Such a bridge may have a physical port, so it is not among `bridges`. */
  joinsCustomBridge(service: string): boolean {
    return this.#membershipsOf(service).some(({ name }) => this.#customNamed.has(name));
  }

  /** Returns a function for the names that a service does not get on a network (E2). */
  async hidingNames(): Promise<(service: string, network: string) => ReadonlySet<string>> {
    const { podman, apiMinor = 0 } = await this.#engine.kind();
    const isOrdered = podman === undefined && apiMinor >= orderedApiMinor;
    return (service, network) => (isOrdered ? new Set() : hidingNames(this.#shared, service, network));
  }

  endpointOf(assignmentId: string): Endpoint | undefined {
    return this.#endpoints.get(assignmentId);
  }

  /** E4. `ports`: those that it does not declare. */
  addListening(assignmentId: string, ports: readonly number[]): void {
    const endpoint = this.#endpoints.get(assignmentId);
    if (endpoint === undefined) return;
    const found = ports.filter((port) => !endpoint.exposed.includes(`${port}/tcp`)).map(foundPortOf);
    const exposed = [...new Set([...endpoint.exposed, ...found])].slice(
      0,
      sharedNetworkLimits.exposedPortsMax,
    );
    if (exposed.length === endpoint.exposed.length) return;
    this.#endpoints.set(assignmentId, { ...endpoint, exposed });
    this.#options.onReport(assignmentId);
  }

  warningsOf(assignmentId: string): readonly string[] {
    return this.#warnings.get(assignmentId) ?? [];
  }

  follow(shared: SharedNetworks | undefined): void {
    this.#hasRows = true;
    if (isDeepStrictEqual(shared, this.#shared)) return;
    this.#shared = shared;
    this.#hadMembers = true;
    void this.scan();
  }

  /** Never rejects. */
  scan(): Promise<void> {
    this.#updater.request();
    return this.#updater.done;
  }

  /** Call for a container that was created, before it starts (E1). */
  async prepare(service: string, assignmentId: string): Promise<void> {
    this.forget(assignmentId); // Another container may get the address of the previous one.
    if (this.joinsAny(service)) await this.scan();
  }

  forget(assignmentId: string): void {
    this.#endpoints.delete(assignmentId);
    this.#warnings.delete(assignmentId);
  }

  get #memberships(): readonly Membership[] {
    return Object.values(this.#shared?.members ?? {}).flatMap(({ engine = [] }) => engine);
  }

  #membershipsOf(service: string): readonly Membership[] {
    return (this.#shared && memberOf(this.#shared, service)?.engine) ?? [];
  }

  async #update(): Promise<void> {
    const { agentId } = this.#options;
    await this.#list();
    const own = this.#networks.filter(({ Labels }) => Labels?.[labelNames.agent] === agentId);
    if (!this.#hasRows || (!this.#hadMembers && own.length === 0)) return;
    const shared = this.#shared;
    const all = await listContainers(this.#engine, agentId);
    const replicas = all
      .filter(({ Labels }) => Labels[labelNames.app] !== undefined && !(labelNames.command in Labels))
      .flatMap((listed): Replica | [] => {
        const holder = this.#options.holderOf?.(listed.Id);
        if (listed.State === 'exited' && holder === undefined) return [];
        const assignmentId = holder ?? listed.Labels[labelNames.assignment] ?? '';
        const claimant = { ...claimantOf(listed), assignmentId };
        const service = listed.Labels[labelNames.service] ?? '';
        const ambassador = all.find(({ Labels }) => Labels[labelNames.ambassador] === service);
        return {
          awaited: Object.keys(ambassador?.NetworkSettings?.Networks ?? {}),
          container: listed.Id,
          service,
          assignmentId,
          claimant,
        };
      });
    const failures = new Map<string, string>();
    for (const { name, creates, internal, subnet } of replicas.flatMap(({ service }) =>
      this.#membershipsOf(service),
    )) {
      if (!creates || this.#names.has(name)) continue;
      await this.#create(name, internal !== undefined, subnet).catch((error: unknown) =>
        failures.set(name, messageOf(error)),
      );
    }
    for (const replica of replicas) await this.#attach(replica, failures).catch(ignoreMissing);
    await this.#addresses.adopt();
    for (const network of own) {
      const isWanted = this.#memberships.some(({ name }) => name === network.Name);
      await (isWanted ? closeSharedBridge(this.#bridgeOf(network.Name)) : this.#remove(network.Name));
    }
    this.#hadMembers = (shared ?? this.#shared) !== undefined;
  }

  async #list(): Promise<void> {
    const all = await this.#engine.ask<readonly Network[]>({ path: '/networks' });
    this.#names = new Set(all.map(({ Name }) => Name));
    this.#networks = all
      .filter(({ Driver, Name }) => Driver === 'bridge' && networkNameSchema.safeParse(Name).success) // E3
      .filter(({ Name }) => Name !== 'bridge' && Name !== 'podman' && !isAppNetwork(Name))
      .toSorted((a, b) => (a.Name < b.Name ? -1 : 1));
    const named = this.#memberships.length === 0 ? [] : await this.#bridgeNames(all);
    this.#customNamed = new Set(
      named.flatMap(([network, bridge]) => (bridge && !isContainerBridge(bridge) ? network : [])),
    );
    this.onChange?.();
  }

  /** Docker reports no default name. Podman reports names only in its own API. */
  async #bridgeNames(
    all: readonly Network[],
  ): Promise<readonly (readonly [network: string, bridge: string | undefined])[]> {
    if (!(await this.#engine.isPodman()))
      return all.map(({ Name, Options }) => [Name, Options?.[bridgeOption]]);
    const own = await this.#engine.ask<readonly PodmanNetwork[]>({ path: '/v4.0.0/libpod/networks/json' });
    return own.map((one) => [one.name, one.network_interface]);
  }

  /** `failures`: why networks could not be created, by their names. */
  async #attach(replica: Replica, failures: ReadonlyMap<string, string>): Promise<void> {
    const { container, service, assignmentId, claimant, awaited } = replica;
    const inspected = await this.#engine.ask<Inspected>({ path: `/containers/${container}/json` });
    const joined = inspected.NetworkSettings?.Networks ?? {};
    const appNetwork = Object.keys(joined).find((name) => isAppNetwork(name) && !isLinkName(name));
    if (appNetwork === undefined) return;
    const memberships = this.#membershipsOf(service);
    const hidingOf = await this.hidingNames();
    const warnings: string[] = [];
    for (const name of new Set([...this.#networks.map(({ Name }) => Name), ...failures.keys()])) {
      const asked = memberships.find((one) => one.name === name);
      const leaks =
        asked?.internal === 'all' && this.#networks.some((one) => one.Name === name && one.Internal !== true); // E5
      if (leaks)
        warnings.push(
          `it does not join the engine's network ${name}, which is not internal there: create it again with --internal`,
        );
      const hiding = hidingOf(service, name);
      const wanted = leaks
        ? undefined
        : asked && { ...asked, aliases: asked.aliases.filter((one) => !hiding.has(one)) };
      const endpoint = Object.hasOwn(joined, name) ? joined[name] : undefined;
      // A network that the user has connected by hand lacks the name of the service, and stays.
      const isOwn = endpoint?.Aliases?.includes(service) === true;
      const isCurrent =
        asked?.aliases.every((alias) => endpoint?.Aliases?.includes(alias) === !hiding.has(alias)) === true &&
        !leaks;
      try {
        if (isOwn && !isCurrent) {
          await this.#change(name, 'disconnect', { Container: container });
          this.#addresses.leave(name, claimant.container);
        }
        if (wanted === undefined || isCurrent || (endpoint !== undefined && !isOwn)) continue;
        if (awaited.includes(name)) continue;
        const own = claimant.replica?.index === 0 && wanted.address !== undefined ? [wanted.address] : [];
        const reserved = this.#memberships.flatMap(({ address }) => address ?? []);
        await this.#addresses.lease(name, { ...claimant, asked: { own, reserved } }, (address) => {
          const EndpointConfig = { Aliases: wanted.aliases, GwPriority: -1, ...address }; // E2
          return this.#change(name, 'connect', { Container: container, EndpointConfig });
        });
      } catch (error) {
        warnings.push(
          `it cannot join the engine's network ${name}: ${failures.get(name) ?? messageOf(error)}`,
        );
      }
    }
    const before = [this.#endpoints.get(assignmentId), this.warningsOf(assignmentId)];
    const address = joined[appNetwork]?.IPAddress ?? '';
    if (this.has(service) && address !== '' && this.#endpoints.get(assignmentId)?.container !== container)
      this.#endpoints.set(assignmentId, {
        container,
        address,
        exposed: await this.#exposedBy(inspected, memberships),
      }); // E4
    const endpoint = this.#endpoints.get(assignmentId);
    const sharedAddress = memberships
      .map(({ name, hasProxy }) => hasProxy && joined[name]?.IPAddress)
      .find(Boolean);
    if (endpoint !== undefined && sharedAddress !== endpoint.sharedAddress)
      this.#endpoints.set(assignmentId, { ...endpoint, sharedAddress });
    this.#warnings.set(assignmentId, warnings);
    if (!isDeepStrictEqual(before, [this.#endpoints.get(assignmentId), warnings]))
      this.#options.onReport(assignmentId);
  }

  async #change(network: string, verb: 'connect' | 'disconnect', body: object): Promise<void> {
    await this.#engine.perform({ method: 'POST', path: `/networks/${network}/${verb}`, body });
  }

  /** The container also lists both protocols of each declared port, and Docker may describe an image without its configuration. */
  async #exposedBy(
    { Image, Config, HostConfig }: Inspected,
    memberships: readonly Membership[],
  ): Promise<string[]> {
    const image = await this.#engine.ask<Inspected>({ path: `/images/${Image}/json` }).catch(ignoreMissing);
    const declared = Object.keys(HostConfig?.PortBindings ?? {});
    const all = [
      ...Object.keys(image?.Config?.ExposedPorts ?? {}),
      // Other projects name a fixed address in `dns`, and only TCP ports are found by listening.
      ...(memberships.some(({ address }) => address !== undefined) ? ['53/udp'] : []),
      ...Object.keys(Config?.ExposedPorts ?? {}).filter((port) => !declared.includes(port)),
    ].map((port) => (port.includes('/') ? port : `${port}/tcp`));
    return [...new Set(all)]
      .filter((port) => /^[1-9]\d{0,4}\/(tcp|udp)$/.test(port) && Number.parseInt(port, 10) <= 65_535)
      .toSorted()
      .slice(0, sharedNetworkLimits.exposedPortsMax);
  }

  async #create(name: string, isInternal: boolean, subnet: Subnet | undefined): Promise<void> {
    const body = {
      Name: name,
      Driver: 'bridge',
      CheckDuplicate: true,
      ...(isInternal && { Internal: true }),
      Labels: { [labelNames.agent]: this.#options.agentId },
      Options: { [bridgeOption]: this.#bridgeOf(name) },
    };
    await createNetwork(this.#engine, body, [subnet, this.#addresses.book.find(name)]);
    await closeSharedBridge(this.#bridgeOf(name));
    await this.#list();
  }

  /** The engine refuses while a container of the user is connected. */
  async #remove(name: string): Promise<void> {
    try {
      await this.#engine.perform({ method: 'DELETE', path: `/networks/${name}` });
    } catch {
      await closeSharedBridge(this.#bridgeOf(name));
      return;
    }
    await forgetBridge(this.#bridgeOf(name));
    await this.#list();
  }

  /** The name of an interface has at most 15 characters. */
  #bridgeOf(network: string): string {
    return `orion${hash128(`${this.#options.agentId} network ${network}`).slice(0, 10)}`;
  }
}
