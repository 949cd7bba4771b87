// The private networks of apps: a bridge of the engine for each app on this node, with the engine's name resolution.
//
// N1. A network belongs to one agent, so several agents and clusters can share an engine.
// N2. It exists while the app has a container here, or one is being created. That is read from the engine, so it also holds after a crash.
//     After a boot, it also waits a while for the app's next start.
// N3. Creations and removals take turns. Docker would create two networks of one name, and remove one whose containers have not started yet.
// N4. The network of an isolated app leads nowhere, or is not provided (I1 and I3 of ../isolated.ts).

import { statSync } from 'node:fs';
import { messageOf } from '../../../src/lib/errors.ts';
import { hash128 } from '../../../src/lib/hash.ts';
import { type Engine, ignoreMissing } from '../../../src/platform/engine/engine.ts';
import { isolatedApp, NoIsolatedNetwork } from '../isolated.ts';
import type { AddressBook } from './address-book.ts';
import { closeBridges, forgetBridge, sealBridge } from './bridge-firewall.ts';
import { labelNames } from './container-body.ts';
import { agentFilter, listContainers } from './container-list.ts';
import { podmanNamesProblem } from './podman-names.ts';
import { createNetwork } from './subnets.ts';

interface Network {
  readonly Name: string;
  readonly Labels?: Readonly<Record<string, string>> | null;
  readonly IPAM?: { readonly Config?: readonly { readonly Gateway?: string }[] | null };
}

export class AppNetworks {
  readonly #engine: Engine;
  readonly #agentId: string;
  readonly #book: AddressBook;
  /** N2: one entry for each container that is being created, or is expected after a boot. */
  readonly #holds = new Set<{ readonly app: string }>();
  /** The apps that have a network, as far as it knows. */
  readonly #apps = new Set<string>();
  /** Makes creations and removals take turns (N3). */
  #turn: Promise<unknown> = Promise.resolve();
  /** Asking Podman is slow, so a good result is kept. */
  #resolvesNames = false;

  constructor(engine: Engine, agentId: string, book: AddressBook) {
    this.#engine = engine;
    this.#agentId = agentId;
    this.#book = book;
  }

  nameOf(app: string): string {
    return `orion-${app}-${this.#idOf(app)}`;
  }

  /** Keeps the network of `app`, if it has one, until `work` has ended. */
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

  /** Creates the network unless it exists. Call within `hold`. Returns warnings for the user. */
  provide(app: string): Promise<readonly string[]> {
    return this.#inTurn(async () => {
      if ((await this.#find(this.nameOf(app))) === undefined) await this.#create(app);
      this.#apps.add(app);
      if (app === isolatedApp) await this.#seal();
      const firewall = await this.#close([app]);
      this.#resolvesNames ||= !(await this.#engine.isPodman());
      const names = this.#resolvesNames ? undefined : await podmanNamesProblem(this.#engine);
      this.#resolvesNames = names === undefined;
      return [names && `${names.problem}: ${names.hint}`, firewall].filter((one) => one !== undefined);
    });
  }

  /** Restores the firewall, which another program may have flushed. Starts no program without a network. */
  async protect(): Promise<void> {
    await this.#inTurn(async () => {
      if (this.#apps.has(isolatedApp)) await this.#seal().catch(() => {}); // Its next container reports that.
      await this.#close([...this.#apps]);
    });
  }

  #close(apps: readonly string[]): Promise<string | undefined> {
    return closeBridges(apps.filter((app) => app !== isolatedApp).map((app) => this.#bridgeOf(app)));
  }

  /** N4. Without root, it relies on the engine: Docker gives the node no address there, and a rootless bridge is not on the node. */
  async #seal(): Promise<void> {
    const isPodman = await this.#engine.isPodman();
    try {
      if (isPodman && process.getuid?.() !== 0 && statSync(this.#engine.socket).uid === 0)
        throw new Error('that needs an agent that runs as root');
      await sealBridge(this.#bridgeOf(isolatedApp), isPodman);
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
      const used = new Set([...this.#holds].map(({ app }) => app));
      const path = `/networks?filters=${agentFilter(this.#agentId)}`;
      const networks = await this.#engine.ask<readonly Network[]>({ path });
      if (networks.length === 0) return;
      for (const { Labels } of await listContainers(this.#engine, this.#agentId))
        used.add(Labels[labelNames.app] ?? '');
      const failures: unknown[] = [];
      for (const { Name, Labels } of networks) {
        const app = Labels?.[labelNames.app] ?? '';
        if (Name !== this.nameOf(app)) continue;
        this.#apps.add(app);
        if (!used.has(app)) await this.#remove(app).catch((error: unknown) => failures.push(error));
      }
      if (failures.length > 0) throw failures[0];
    });
  }

  /** The engine refuses while a container of the user is connected; `protect` then restores the table. */
  async #remove(app: string): Promise<void> {
    await forgetBridge(this.#bridgeOf(app)); // First: after a crash, only the network leads to its table.
    await this.#engine.perform({ method: 'DELETE', path: `/networks/${this.nameOf(app)}` });
    this.#apps.delete(app);
  }

  async #create(app: string): Promise<void> {
    const isIsolated = app === isolatedApp;
    const hasNoAddress = isIsolated && !(await this.#engine.isPodman());
    const body = {
      Name: this.nameOf(app),
      Driver: 'bridge',
      CheckDuplicate: true,
      Labels: { [labelNames.agent]: this.#agentId, [labelNames.app]: app },
      ...(isIsolated && { Internal: true }),
      Options: {
        'com.docker.network.bridge.name': this.#bridgeOf(app),
        ...(hasNoAddress && { 'com.docker.network.bridge.inhibit_ipv4': 'true' }),
      },
    };
    try {
      await createNetwork(this.#engine, body, this.#book.find(body.Name));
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

  #find(name: string): Promise<Network | undefined> {
    return this.#engine.ask<Network>({ path: `/networks/${name}` }).catch(ignoreMissing);
  }

  /** The name of an interface has at most 15 characters. */
  #bridgeOf(app: string): string {
    return `orion${this.#idOf(app)}`;
  }

  #idOf(app: string): string {
    return hash128(`${this.#agentId} ${app}`).slice(0, 10);
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#turn.then(work);
    this.#turn = done.catch(() => {});
    return done;
  }
}
