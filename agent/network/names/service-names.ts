// Makes `NAME.orion` work for the processes and containers of this machine.
//
// S1. Names are in hosts files, and lead to addresses that exist only on this machine (machine-names.ts).
// S2. One update runs at a time, and requests that arrive meanwhile share the next one.
// S3. Firewall reloads and cloud-init undo parts of it, so it is verified periodically.
// S4. It stays when the agent stops, as replicas and the proxy do. It goes with the last service that has ports.
// S5. Nothing is added until the leader says that the cluster uses names, so an upgrade alone changes no machine.
//
// Why not DNS: Podman 4.3 resolves the names of an app only for containers that have no other DNS server, and forwards the rest to the
// machine's resolver, which several programs compete to configure. All names would also depend on the proxy.

import { messageOf } from '../../../src/lib/errors.ts';
import type { Log } from '../../../src/lib/log.ts';
import {
  hostOfService,
  namesProblemPrefix,
  routedAddressOf,
  routedUrl,
} from '../../../src/model/network/service-address.ts';
import type { SharedNetworks } from '../../../src/model/network/shared-network-schema.ts';
import type { Workload } from '../../../src/model/objects.ts';
import { agentLimits } from '../../limits.ts';
import { Updater } from '../updater.ts';
import type { Hosts } from './hosts-file.ts';
import type { MachineNames } from './machine-names.ts';
import { renamedHosts } from './renamed-hosts.ts';
import { rulesOf, type ServicePorts } from './rules.ts';
import { sharedHosts } from './shared-hosts.ts';

interface ServiceNamesOptions {
  readonly machine: Pick<MachineNames, 'route' | 'writeHosts' | 'remove'>;
  readonly updateContainers: (hosts: Hosts, shared: SharedNetworks | undefined) => Promise<void>;
  /** Called when `isRouted` or `problem` has changed. */
  readonly onChange: () => void;
  readonly log: Log;
}

export class ServiceNames {
  readonly #options: ServiceNamesOptions;
  readonly #machine = new Updater(() => this.#updateMachine());
  /** Apart from the machine, so that a slow engine delays no process. */
  readonly #containers = new Updater(() => this.#updateContainers());
  /** Undefined without services. */
  #wanted: { readonly rules: string; readonly hosts: Hosts } | undefined;
  /** The names whose rules are loaded. */
  #hosts: Hosts = new Map();
  #shared: SharedNetworks | undefined;
  #isEnabled = false;
  #isRouted: boolean | undefined;
  #problem: string | undefined;
  #areContainersBehind = false;
  #isClosed = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: ServiceNamesOptions) {
    this.#options = options;
  }

  /** Whether the leader has said that the cluster uses names (S5). */
  get isEnabled(): boolean {
    return this.#isEnabled;
  }

  /** Whether the machine has the routed addresses of services. Undefined before the first update has ended. */
  get isRouted(): boolean | undefined {
    return this.#isRouted;
  }

  /** One sentence. */
  get problem(): string | undefined {
    return this.#problem;
  }

  /** Resolves when the machine has the services of the last `update`, or that has failed. */
  get settled(): Promise<void> {
    return this.#machine.done;
  }

  /**
   * For a container with its own network, as `HOST:IP`. With the node's network, engines copy the machine's hosts file.
   * With `service`, also the names on its shared networks.
   */
  extraHosts(renamed?: Workload['renamed'], service?: string): readonly string[] {
    const shared = this.#isRouted === true ? sharedHosts(this.#shared, service) : [];
    return [...renamedHosts(this.#hosts, renamed), ...shared].map(([name, address]) => `${name}:${address}`);
  }

  share(shared: SharedNetworks | undefined): void {
    if (shared === this.#shared || this.#isClosed) return;
    this.#shared = shared;
    if (this.#isRouted === true) this.#containers.request();
  }

  /** The URLs of services for a container with its own network. Empty if it cannot reach them. */
  routedUrls(urls: Readonly<Record<string, string>> = {}): Readonly<Record<string, string>> {
    if (this.#isRouted !== true) return {};
    return Object.fromEntries(Object.entries(urls).map(([service, url]) => [service, routedUrl(url)]));
  }

  /** `named`: undefined while the cluster does not use names. `bridges`: further interfaces with containers. */
  update(named: ServicePorts | undefined, bridges: readonly string[] = []): void {
    if (this.#isClosed) return;
    this.#isEnabled = named !== undefined;
    const services: ServicePorts = named ?? new Map();
    const rules = services.size === 0 ? undefined : rulesOf(services, bridges);
    if (rules === this.#wanted?.rules && this.#isRouted !== undefined) return;
    const hosts = new Map([...services.keys()].map((name) => [hostOfService(name), routedAddressOf(name)]));
    this.#wanted = rules === undefined ? undefined : { rules, hosts };
    this.#machine.request();
  }

  /** Restores at once what another program has removed (S3). */
  verify(): Promise<void> {
    if (this.#wanted !== undefined && !this.#isClosed) this.#machine.request();
    return this.settled;
  }

  /** Names may have changed between the creation of its container and the start. */
  onReplicaStart(): void {
    if (this.#isRouted === true) this.#containers.request();
  }

  /** Call when the agent stops together with its services. */
  async leave(): Promise<void> {
    this.update(new Map());
    this.close();
    await this.settled;
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
  }

  async #updateMachine(): Promise<void> {
    const { machine, onChange, log } = this.#options;
    const [wanted, wasRouted, hadHosts] = [this.#wanted, this.#isRouted, this.#hosts];
    let problem: string | undefined;
    try {
      if (wanted === undefined) {
        this.#isRouted = false;
        if (hadHosts.size > 0) this.#hosts = new Map();
        await machine.remove();
      } else {
        await machine.route(wanted.rules);
        this.#isRouted = true;
        this.#hosts = wanted.hosts;
        await machine.writeHosts(wanted.hosts);
      }
    } catch (error) {
      this.#isRouted ??= false;
      problem = `${namesProblemPrefix}: ${messageOf(error)}`;
      if (problem !== this.#problem) log({ error: messageOf(error) }, 'cannot update the names of services');
    }
    const isNews = problem !== this.#problem || wasRouted !== this.#isRouted;
    this.#problem = problem;
    if (this.#isClosed) return;
    if (isNews) onChange();
    if (this.#hosts !== hadHosts || this.#areContainersBehind) this.#containers.request();
    clearTimeout(this.#timer);
    if (wanted === undefined && problem === undefined) return;
    this.#timer = setTimeout(() => this.#machine.request(), agentLimits.namesVerifyMs).unref(); // S3
  }

  async #updateContainers(): Promise<void> {
    const { updateContainers, log } = this.#options;
    try {
      await updateContainers(this.#hosts, this.#isRouted === true ? this.#shared : undefined);
      this.#areContainersBehind = false;
    } catch (error) {
      if (!this.#areContainersBehind)
        log({ error: messageOf(error) }, 'cannot update the names in containers');
      this.#areContainersBehind = true;
    }
  }
}
