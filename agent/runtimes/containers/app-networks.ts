// The private networks of apps: a bridge of the engine for each app on this node, with the engine's name resolution.
// Strict isolation may divide it into several (app-bridges.ts).
//
// N1. A network belongs to one agent, so several agents and clusters can share an engine.
// N2. It exists while a container is on it, or one of its app is being created. That is read from the engine, so it also holds after a crash.
//     After a boot, it also waits a while for the app's next start. On the app's home, it stays while the app is away, or the engine
//     would give its subnet to the user's next project.
// N3. Creations and removals take turns. Docker would create two networks of one name, and remove one whose containers have not started yet.
// N4. The network of an isolated app leads nowhere, or is not provided (I1 and I3 of ../isolated.ts).
// N5. It gets the subnet that the app has on every node, unless this node uses that. An app without one yet keeps that of its earlier
//     network here, or of its Compose project (compose-networks.ts).
// N6. A network of the app that is in the way of such a subnet is removed. Its containers are about to start again on their new networks.

import { statSync } from 'node:fs';
import { messageOf } from '../../../src/lib/errors.ts';
import { overlaps } from '../../../src/model/network/app-ranges.ts';
import type { Lan } from '../../../src/model/network/lan-schema.ts';
import { ownLanPrefix } from '../../../src/model/network/lan.ts';
import { networkKeyOf } from '../../../src/model/network/shared-networks.ts';
import type { AskedSubnet } from '../../../src/model/services/site-schema.ts';
import { type Engine, ignoreMissing } from '../../../src/platform/engine/engine.ts';
import { isolatedApp, NoIsolatedNetwork } from '../isolated.ts';
import type { AddressBook } from './address-book.ts';
import { type AppNetwork, bridgeOf, isLink, networkNameOf } from './app-bridges.ts';
import { closeBridges, forgetBridge, sealBridge } from './bridge-firewall.ts';
import {
  borrow,
  borrowedLabel,
  containersOn,
  disconnect,
  giveBack,
  isOfProject,
  type ListedNetwork,
} from './compose-networks.ts';
import { labelNames } from './container-body.ts';
import { agentFilter, listContainers } from './container-list.ts';
import type { ProvidedLan } from './lan-networks.ts';
import { podmanNamesProblem } from './podman-names.ts';
import { createNetwork, type Subnet, subnetOf } from './subnets.ts';

const isolatedNetwork: AppNetwork = { app: isolatedApp, part: '' };

const textOf = (one: Subnet | undefined): string => `${one?.subnet} ${one?.gateway}`;

/** Its file names another subnet by now. A network that could not get that one stays. */
const isOutdated = (network: ListedNetwork, asked: AskedSubnet | undefined): boolean =>
  asked?.origin === 'file' &&
  ![textOf(subnetOf(network)), network.Labels?.[labelNames.fixed]].includes(textOf(asked));

export class AppNetworks {
  readonly #engine: Engine;
  readonly #agentId: string;
  readonly #book: AddressBook;
  readonly #isAwaited: (app: string) => boolean;
  /** N2: one entry for each container that is being created, or is expected after a boot. */
  readonly #holds = new Set<{ readonly app: string }>();
  /** Those that exist, as far as it knows, by their names. */
  readonly #known = new Map<string, AppNetwork>();
  /** By app: the networks of LANs that it has asked for, which its holds keep, too. */
  readonly #lans = new Map<string, readonly string[]>();
  /** Makes creations and removals take turns (N3). */
  #turn: Promise<unknown> = Promise.resolve();
  /** Asking Podman is slow, so a good result is kept. */
  #resolvesNames = false;

  constructor(engine: Engine, agentId: string, book: AddressBook, isAwaited: (app: string) => boolean) {
    this.#engine = engine;
    this.#agentId = agentId;
    this.#book = book;
    this.#isAwaited = isAwaited;
  }

  nameOf(network: AppNetwork): string {
    return networkNameOf(this.#agentId, network);
  }

  /** Whether the app has other networks than its usual one. */
  isDivided(app: string | undefined): boolean {
    return [...this.#known.values()].some((one) => one.app === app && one.part !== '');
  }

  /** Keeps the networks of `app`, if it has any, until `work` has ended. */
  async hold<T>(app: string | undefined, work: () => Promise<T>): Promise<T> {
    if (app === undefined) return work();
    const hold = { app };
    this.#holds.add(hold);
    try {
      return await work();
    } finally {
      this.#holds.delete(hold);
    }
  }

  /** Creates the networks unless they exist. Call within `hold`. Returns warnings for the user. */
  provide(networks: readonly AppNetwork[], subnets: readonly AskedSubnet[] = []): Promise<readonly string[]> {
    return this.#inTurn(async () => {
      const warnings: (string | undefined)[] = [];
      for (const network of networks) {
        warnings.push(await this.#provideOne(network, subnets));
        this.#known.set(this.nameOf(network), network);
        if (network.app === isolatedApp) await this.#seal();
      }
      const firewall = await this.#close(networks);
      this.#resolvesNames ||= !(await this.#engine.isPodman());
      const names = this.#resolvesNames ? undefined : await podmanNamesProblem(this.#engine);
      this.#resolvesNames = names === undefined;
      return [names && `${names.problem}: ${names.hint}`, firewall, ...warnings].filter(
        (one) => one !== undefined,
      );
    });
  }

  /** See lan-networks.ts. Call within `hold`. */
  provideLans(app: string, lans: readonly Lan[]): Promise<readonly ProvidedLan[]> {
    return this.#inTurn(async () => {
      const { provideLan } = await import('./lan-networks.ts');
      const provided: ProvidedLan[] = [];
      for (const lan of lans)
        provided.push(await provideLan(this.#engine, lan, { [labelNames.agent]: this.#agentId }));
      this.#lans.set(app, [
        ...new Set([...(this.#lans.get(app) ?? []), ...provided.map(({ name }) => name)]),
      ]);
      return provided;
    });
  }

  /** Returns a warning if it lacks the subnet of the app (N5). */
  async #provideOne(network: AppNetwork, subnets: readonly AskedSubnet[]): Promise<string | undefined> {
    const asked = subnets.find(({ part }) => part === network.part);
    let found = await this.#find(this.nameOf(network));
    if (found === undefined || isOutdated(found, asked)) {
      await this.#create(network, asked, subnets);
      found = await this.#find(this.nameOf(network));
    }
    const actual = found && subnetOf(found)?.subnet;
    if (asked === undefined || asked.origin === 'new' || asked.isShared || actual === asked.subnet)
      return undefined;
    return `this node uses the subnet ${asked.subnet} otherwise, so its app has other addresses here, in ${actual}`;
  }

  /** N5, N6. Returns the subnet of the Compose project's network, if it has taken that. */
  async #makeWay(
    { app, part }: AppNetwork,
    asked: AskedSubnet,
    subnets: readonly AskedSubnet[],
  ): Promise<{ readonly subnet: Subnet | undefined; readonly label: string } | undefined> {
    const list = (): Promise<readonly ListedNetwork[]> =>
      this.#engine.ask<readonly ListedNetwork[]>({ path: '/networks' });
    const isInTheWay = (one: ListedNetwork): boolean =>
      overlaps(subnetOf(one)?.subnet ?? '0.0.0.0/32', asked.subnet);
    for (const other of await list()) {
      const own = { app, part: other.Labels?.[labelNames.parts] ?? '' };
      if (other.Name !== this.nameOf(own)) continue;
      const itsOwn = subnets.find((one) => one.part === own.part);
      const isObsolete = itsOwn === undefined || isOutdated(other, itsOwn);
      if (own.part !== part && !(isObsolete && isInTheWay(other))) continue;
      for (const { Id } of await containersOn(this.#engine, other.Name))
        await disconnect(this.#engine, other.Name, Id).catch(ignoreMissing);
      await this.#remove(own, other);
    }
    const left = (await list()).find(
      (one) => networkKeyOf(one.Name) === asked.network && isOfProject(app, one),
    );
    if (left === undefined || asked.isShared || (asked.origin !== 'new' && !isInTheWay(left)))
      return undefined;
    const label = await borrow(this.#engine, app, left);
    return label === undefined ? undefined : { subnet: subnetOf(left), label };
  }

  /** Restores the firewall, which another program may have flushed. Starts no program without a network. */
  async protect(): Promise<void> {
    await this.#inTurn(async () => {
      if (this.#known.has(this.nameOf(isolatedNetwork))) await this.#seal().catch(() => {}); // Its next container reports that.
      await this.#close([...this.#known.values()]);
    });
  }

  #close(networks: readonly AppNetwork[]): Promise<string | undefined> {
    return closeBridges(networks.filter(({ app }) => app !== isolatedApp).map((one) => this.#bridgeOf(one)));
  }

  /** N4. Without root, it relies on the engine: Docker gives the node no address there, and a rootless bridge is not on the node. */
  async #seal(): Promise<void> {
    const isPodman = await this.#engine.isPodman();
    try {
      if (isPodman && process.getuid?.() !== 0 && statSync(this.#engine.socket).uid === 0)
        throw new Error('that needs an agent that runs as root');
      await sealBridge(this.#bridgeOf(isolatedNetwork), isPodman);
    } catch (error) {
      const message = `its network cannot be isolated on this node: ${messageOf(error)}`;
      throw new NoIsolatedNetwork(message, { cause: error });
    }
  }

  /** The address of this node on a network of the engine. */
  async gatewayOf(network: string): Promise<string | undefined> {
    return (await this.#find(network))?.IPAM?.Config?.[0]?.Gateway;
  }

  /** N2. Throws the first failure, after it has tried every network. */
  removeUnused(): Promise<void> {
    return this.#inTurn(async () => {
      const held = new Set([...this.#holds].map(({ app }) => app));
      const path = `/networks?filters=${agentFilter(this.#agentId)}`;
      const networks = await this.#engine.ask<readonly ListedNetwork[]>({ path });
      if (networks.length === 0) return;
      const used = new Set<string>();
      for (const { Labels } of await listContainers(this.#engine, this.#agentId)) {
        const { [labelNames.app]: app = '', [labelNames.parts]: parts = '' } = Labels;
        for (const part of parts.split(',')) used.add(this.nameOf({ app, part }));
      }
      const failures: unknown[] = [];
      for (const app of this.#lans.keys()) if (!held.has(app)) this.#lans.delete(app);
      for (const { Name } of networks.filter((one) => one.Name.startsWith(ownLanPrefix))) {
        const isHeld = [...this.#lans.values()].flat().includes(Name);
        if (isHeld || (await containersOn(this.#engine, Name)).length > 0) continue;
        await this.#engine
          .perform({ method: 'DELETE', path: `/networks/${Name}` })
          .catch((error: unknown) => failures.push(error));
      }
      for (const listed of networks) {
        const { Name, Labels } = listed;
        const network = { app: Labels?.[labelNames.app] ?? '', part: Labels?.[labelNames.parts] ?? '' };
        if (Name !== this.nameOf(network)) continue;
        this.#known.set(Name, network);
        if (!held.has(network.app) && !used.has(Name) && !this.#isAwaited(network.app))
          await this.#remove(network, listed).catch((error: unknown) => failures.push(error));
      }
      if (failures.length > 0) throw failures[0];
    });
  }

  /** The engine refuses while a container of the user is connected; `protect` then restores the table. */
  async #remove(network: AppNetwork, { Labels }: ListedNetwork): Promise<void> {
    await forgetBridge(this.#bridgeOf(network)); // First: after a crash, only the network leads to its table.
    await this.#engine.perform({ method: 'DELETE', path: `/networks/${this.nameOf(network)}` });
    this.#known.delete(this.nameOf(network));
    const borrowed = Labels?.[borrowedLabel];
    if (borrowed !== undefined) await giveBack(this.#engine, borrowed);
  }

  async #create(
    network: AppNetwork,
    asked: AskedSubnet | undefined,
    subnets: readonly AskedSubnet[],
  ): Promise<void> {
    const { app, part } = network;
    const borrowed = asked && (await this.#makeWay(network, asked, subnets));
    const former = this.#book.find(this.nameOf(network));
    const wanted = asked?.origin === 'new' ? [borrowed?.subnet, former, asked] : [asked, former];
    const isIsolated = app === isolatedApp;
    const hasNoAddress = isIsolated && !(await this.#engine.isPodman());
    const body = {
      Name: this.nameOf(network),
      Driver: 'bridge',
      CheckDuplicate: true,
      Labels: {
        [labelNames.agent]: this.#agentId,
        [labelNames.app]: app,
        ...(part !== '' && { [labelNames.parts]: part }),
        ...(asked?.origin === 'file' && { [labelNames.fixed]: textOf(asked) }),
        ...(borrowed && { [borrowedLabel]: borrowed.label }),
      },
      ...((isIsolated || isLink(network)) && { Internal: true }),
      Options: {
        'com.docker.network.bridge.name': this.#bridgeOf(network),
        ...(hasNoAddress && { 'com.docker.network.bridge.inhibit_ipv4': 'true' }),
      },
    };
    try {
      await createNetwork(
        this.#engine,
        body,
        wanted,
        subnets.map(({ subnet }) => subnet),
      );
    } catch (error) {
      const message = messageOf(error);
      const hint = /address pool|free subnet/.test(message)
        ? ': neither orion nor the engine has an address range left. Remove unused networks, or set smaller "default-address-pools" in /etc/docker/daemon.json, such as [{"base": "10.200.0.0/16", "size": 24}] (Podman: default_subnet_pools in containers.conf)'
        : '';
      const Failure = isIsolated ? NoIsolatedNetwork : Error;
      throw new Failure(`the network of the app ${app} cannot be created${hint} (${message})`, {
        cause: error,
      });
    }
  }

  #find(name: string): Promise<ListedNetwork | undefined> {
    return this.#engine.ask<ListedNetwork>({ path: `/networks/${name}` }).catch(ignoreMissing);
  }

  #bridgeOf(network: AppNetwork): string {
    return bridgeOf(this.#agentId, network);
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#turn.then(work);
    this.#turn = done.catch(() => {});
    return done;
  }
}
