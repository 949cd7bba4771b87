// Shows this node's engine the services of other nodes. Each gets an ambassador: an idle container with its names and labels, whose
// kernel rules pass all traffic to the address of the service (service-names.ts).
//
// Ambassadors stay while no agent runs, and an agent starts them from its saved rows, so they need no quorum.
//
// Why not a DNS server and a socket of orion: every lookup and every reload of a proxy would depend on a process of orion, containers
// would have to be created for them, and neither a proxy under Compose nor Podman 4.3 could use them.

import { isIPv4 } from 'node:net';
import { messageOf } from '../../../src/lib/errors.ts';
import { groupBy } from '../../../src/lib/group-by.ts';
import { hash128 } from '../../../src/lib/hash.ts';
import type { AmbassadorsRow } from '../../../src/model/network/ambassador-schema.ts';
import { isRoutedAddress, routedRange } from '../../../src/model/network/service-address.ts';
import { EngineGone, ignoreMissing } from '../../../src/platform/engine/engine.ts';
import { agentLimits } from '../../limits.ts';
import type { ModuleHost } from '../../module.ts';
import { labelNames } from '../../runtimes/containers/container-body.ts';
import { listAllContainers, type Listed } from '../../runtimes/containers/container-list.ts';
import { createNetwork, type NetworkState, subnetOf } from '../../runtimes/containers/subnets.ts';
import type { KnownRows } from '../known-rows.ts';
import { replaceTable } from '../tables.ts';
import { outputOf } from '../tools.ts';
import { Updater } from '../updater.ts';
import { AmbassadorContainers, isCurrent } from './ambassador-containers.ts';
import { planAmbassadors, proxiesHere, type Wanted } from './ambassador-plan.ts';
import { forwardingRules, machineRules } from './ambassador-rules.ts';
import { ContainerRules, networksIn, type Running } from './container-rules.ts';
import { idleImage, provideIdleImage } from './idle-image.ts';
import { ListeningPorts } from './listening-ports.ts';
import { hostRoutes, serviceOf, shortcutRules } from './shortcuts.ts';

type Host = Pick<ModuleHost, 'agentId' | 'nodeId' | 'runtimes' | 'supervisor' | 'log'>;

const startsAtOnceMax = 4;
const noRow: AmbassadorsRow = { services: {}, proxies: [] };

export class Ambassadors {
  readonly #host: Host;
  readonly #rows: KnownRows;
  readonly #onProblem: (problem: string | undefined) => void;
  readonly #containers: AmbassadorContainers;
  readonly #inner: ContainerRules;
  readonly #listening: ListeningPorts;
  readonly #updater = new Updater(() => this.#update());
  /** The network of A3 in ambassador-plan.ts, and its bridge. */
  readonly #own: { readonly network: string; readonly bridge: string };
  /** The services whose containers are about to start. */
  readonly #starting = new Set<string>();
  /** The services that have an ambassador. Undefined before the first update. */
  #present: ReadonlySet<string> | undefined;
  /** Those of the machine. Undefined if that is not known. */
  #rules: string | undefined;
  #defaultBridge: NetworkState | undefined;
  #phase: 'following' | 'leaving' | 'closed' = 'following';
  #problem: string | undefined;
  #timer: NodeJS.Timeout | undefined;

  /** `onProblem` gets one sentence, or undefined once that is over. */
  constructor(host: Host, rows: KnownRows, onProblem: (problem: string | undefined) => void) {
    const { engine, addresses } = host.runtimes.container;
    const id = hash128(`${host.agentId} ambassadors`).slice(0, 10);
    this.#host = host;
    this.#rows = rows;
    this.#onProblem = onProblem;
    this.#containers = new AmbassadorContainers(engine, addresses, host.agentId);
    this.#inner = new ContainerRules(engine);
    this.#listening = new ListeningPorts(host, rows);
    this.#own = { network: `orion-ambassadors-${id}`, bridge: `orion${id}` };
  }

  /** The rows or the replicas have changed. Never rejects. */
  request(): Promise<void> {
    if (this.#phase !== 'closed') this.#updater.request();
    return this.#updater.done;
  }

  /** Call around the last steps before a container starts. It takes the name and address of its ambassador, and a proxy finds all others. */
  async beforeStart(service: string, steps: () => Promise<void>): Promise<void> {
    this.#starting.add(service);
    try {
      if (this.#present?.has(service) !== false) await this.request();
      await steps();
      if (this.#rows.ambassadors?.proxies.some((one) => one.service === service)) await this.request();
    } finally {
      this.#starting.delete(service);
    }
  }

  /** Call when the agent stops together with its services. */
  async leave(): Promise<void> {
    this.#phase = 'leaving';
    await this.request();
    this.close();
  }

  close(): void {
    this.#phase = 'closed';
    clearTimeout(this.#timer);
    this.#listening.close();
  }

  async #update(): Promise<void> {
    if (this.#phase === 'closed') return;
    const row = this.#phase === 'leaving' ? undefined : this.#rows.ambassadors;
    if (row === undefined && this.#present?.size === 0 && this.#rules === '') return;
    this.#listening.scan();
    const problem = await this.#reconcile(row ?? noRow).then(
      () => undefined,
      // The node reports a missing engine itself.
      (error: unknown) => (error instanceof EngineGone ? undefined : messageOf(error)),
    );
    if (problem !== this.#problem) {
      if (problem !== undefined) this.#host.log({ error: problem }, 'cannot update the ambassadors');
      this.#problem = problem;
      this.#onProblem(problem && `Cannot show the containers of other nodes on this one: ${problem}`);
    }
    if (this.#phase === 'following')
      this.#timer ??= setTimeout(() => void this.#check(), agentLimits.dataPathCheckMs).unref();
  }

  /** Other programs flush the firewall, stop containers, and start their own. */
  async #check(): Promise<void> {
    if (this.#rules && !(await outputOf('nft', 'list', 'table', ...this.#table.split(' ')).catch(() => '')))
      this.#rules = undefined;
    this.#timer = undefined;
    await this.request();
  }

  get #table(): string {
    return `ip orion_ambassadors_${this.#host.agentId.replaceAll(/\W/g, '')}`;
  }

  /** Throws the first failure, after it has tried everything. */
  async #reconcile(row: AmbassadorsRow): Promise<void> {
    const { agentId, nodeId: node, runtimes } = this.#host;
    const { engine, containerNames, networks, isRootless } = runtimes.container;
    if (isRootless !== false) return;
    const hidingOf = await networks.hidingNames();
    const all = await listAllContainers(engine);
    const labelOf = ({ Labels }: Listed, name: string): string | undefined =>
      Labels[labelNames.agent] === agentId ? Labels[name] : undefined;
    const existing = new Map(groupBy(all, (one) => labelOf(one, labelNames.ambassador)));
    const others = existing.get(undefined) ?? [];
    existing.delete(undefined);
    const replicas = others.filter(({ Labels }) => !(labelNames.command in Labels));
    const local = new Set([
      ...this.#starting,
      ...replicas
        .filter(({ State }) => ['created', 'running', 'paused'].includes(State))
        .flatMap((one) => labelOf(one, labelNames.service) ?? []),
    ]);
    const clients = new Map<string, (string | undefined)[]>();
    for (const one of others)
      for (const network of Object.keys(networksIn(one)))
        clients.set(network, [...(clients.get(network) ?? []), labelOf(one, labelNames.app)]);
    const present = new Set([...existing.keys()].filter((one) => one !== undefined));
    const around = {
      hidingOf,
      node,
      rows: this.#rows,
      local,
      present,
      clients,
      ownNetwork: this.#own.network,
    };
    const wanted = planAmbassadors(row, around);
    const wasKnown = this.#present !== undefined;
    this.#present = new Set([...present, ...wanted.map(({ service }) => service)]);

    const currentOf = (one: Wanted): Listed | undefined =>
      existing.get(one.service)?.find((listed) => isCurrent(listed, one));
    const obsolete = [...existing.values()]
      .flat()
      .filter((one) => !wanted.some((own) => currentOf(own) === one));
    await Promise.all(obsolete.map(({ Id }) => this.#containers.remove(Id)));
    this.#present = new Set(wanted.map(({ service }) => service));
    if (wanted.some((one) => currentOf(one) === undefined)) {
      await provideIdleImage(engine);
      await containerNames.scan(); // It removes the container that has just stopped here, which has the name.
    }
    await this.#provideOwnNetwork(wanted, obsolete);

    const failures: unknown[] = [];
    const sockets = proxiesHere(row, around).flatMap((one) => one.sockets ?? []);
    const blocked = sockets.filter((one) => !local.has(one));
    const running = await this.#startAll(wanted, currentOf, failures);
    await this.#loadMachine(running, blocked);
    for (const [{ destination }, one] of running)
      if (destination !== undefined)
        await this.#forward(one, destination).catch((error) => failures.push(error));
    await this.#shorten(row, replicas).catch((error) => failures.push(error));
    if (obsolete.length > 0) void containerNames.scan(); // A name that is free again gets its placeholder.
    if (wanted.length === 0 && (obsolete.length > 0 || !wasKnown))
      await engine.perform({ method: 'DELETE', path: `/images/${idleImage}` }).catch(() => {}); // Another agent may use it.
    if (failures.length > 0) throw failures[0];
  }

  async #startAll(
    wanted: readonly Wanted[],
    currentOf: (one: Wanted) => Listed | undefined,
    failures: unknown[],
  ): Promise<ReadonlyMap<Wanted, Running>> {
    const reserved = Object.values(this.#rows.ambassadors?.services ?? {})
      .flatMap(({ networks }) => networks)
      .flatMap(({ address }) => address ?? []);
    const running = new Map<Wanted, Running | undefined>(wanted.map((one) => [one, undefined]));
    const queue = wanted.values();
    const work = async (): Promise<void> => {
      for (const one of queue) {
        try {
          const { id, hasChanged } = await this.#containers.provide(one, currentOf(one), reserved);
          running.set(one, await this.#inner.inspect(id, hasChanged));
        } catch (error) {
          failures.push(error);
        }
      }
    };
    await Promise.all(Array.from({ length: startsAtOnceMax }, work));
    return new Map(
      [...running].flatMap(([one, found]) => (found === undefined ? [] : [[one, found] as const])),
    );
  }

  async #provideOwnNetwork(wanted: readonly Wanted[], obsolete: readonly Listed[]): Promise<void> {
    const { engine } = this.#host.runtimes.container;
    const { network, bridge } = this.#own;
    const path = `/networks/${network}`;
    if (wanted.some(({ networks }) => networks[0]?.name === network)) {
      if ((await engine.ask<object>({ path }).catch(ignoreMissing)) !== undefined) return;
      const Options = { 'com.docker.network.bridge.name': bridge };
      await createNetwork(engine, { Name: network, Driver: 'bridge', Labels: {}, Options }, []);
    } else if (obsolete.some((one) => network in networksIn(one))) {
      await engine.perform({ method: 'DELETE', path }).catch(() => {}); // Another one is about to leave it.
    }
  }

  async #loadMachine(running: ReadonlyMap<Wanted, Running>, blocked: readonly string[]): Promise<void> {
    const passages = [...running].flatMap(([{ destination = '' }, { networks }]) =>
      Object.values(isRoutedAddress(destination) ? networks : {}).flatMap((one) =>
        one?.IPAddress ? { source: one.IPAddress, destination } : [],
      ),
    );
    const rules =
      running.size + blocked.length === 0 ? '' : machineRules(passages, blocked, this.#own.bridge);
    if (rules === this.#rules) return;
    this.#rules = undefined;
    await replaceTable(this.#table, rules || undefined);
    this.#rules = rules;
  }

  /** An internal network gives its containers no route. */
  #forward(running: Running, destination: string): Promise<void> {
    const { book } = this.#host.runtimes.container.addresses;
    const gateways = Object.keys(running.networks).flatMap((name) => book.find(name)?.gateway ?? []);
    const routes = gateways.slice(0, 1).map((gateway) => `route replace ${routedRange} via ${gateway}`);
    return this.#inner.load(running, forwardingRules(destination), routes);
  }

  /** See shortcuts.ts. */
  async #shorten({ proxies }: AmbassadorsRow, replicas: readonly Listed[]): Promise<void> {
    const { agentId, nodeId: node, runtimes } = this.#host;
    const own = replicas.filter(
      ({ State, Labels }) => State === 'running' && Labels[labelNames.agent] === agentId,
    );
    for (const proxy of own) {
      const { networks = [] } = proxies.find(({ service }) => service === serviceOf(proxy)) ?? {};
      const shared = networks.filter((name) => name in networksIn(proxy));
      const running = shared.length === 0 ? undefined : await this.#inner.inspect(proxy.Id);
      if (running === undefined) continue;
      // Docker's `host-gateway`.
      this.#defaultBridge ??= await runtimes.container.engine
        .ask<NetworkState>({ path: '/networks/bridge' })
        .catch(ignoreMissing);
      const { gateway } = subnetOf(this.#defaultBridge ?? {}) ?? {};
      const hosts = [this.#rows.ports?.addresses[node], gateway];
      const routes = hostRoutes(
        shared,
        proxy,
        hosts.filter((one): one is string => isIPv4(one ?? '')),
      );
      await this.#inner.load(
        running,
        shortcutRules(shared, own, { node, rows: this.#rows }, gateway),
        routes,
      );
    }
  }
}
