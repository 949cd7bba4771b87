// Keeps the rules of published ports loaded: gathers what plan.ts needs, and loads the table of rules.ts when it changes.
//
// K1. The table stays when the agent stops, as containers and the proxy do. The next agent changes it only once it knows as much.
// K2. The firewall is read periodically, and whatever another program has removed is restored.
// K3. If the table cannot be loaded, it is removed, and the proxy serves the ports.
// K4. The leader hears that a container is ready once its rules are loaded, since the other nodes then send its clients here.

import { isDeepStrictEqual } from 'node:util';
import { unrefClock } from '../../../src/lib/clock.ts';
import { messageOf } from '../../../src/lib/errors.ts';
import { sleep } from '../../../src/lib/until.ts';
import { sharesLoopback } from '../../../src/model/network/client-source.ts';
import { type PortFacts, portFactLimits } from '../../../src/model/network/port-facts-schema.ts';
import { proxyProtocolPorts } from '../../../src/model/network/published-ports.ts';
import { containerBridges } from '../../../src/model/network/service-address.ts';
import { routedDevices } from '../../../src/platform/net/interfaces.ts';
import { ownLinks } from '../../../src/platform/net/iptables.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import { agentLimits } from '../../limits.ts';
import type { ModuleHost } from '../../module.ts';
import { isAttempt } from '../../replicas/attempt.ts';
import type { Status } from '../../replicas/status.ts';
import type { ServingReplica, Supervisor } from '../../replicas/supervisor.ts';
import { hasOwnNetwork, innerPorts } from '../../runtimes/containers/container-network.ts';
import { markOf } from '../../runtimes/process/process-table.ts';
import { readRuleset, type Ruleset } from '../data-path/ruleset.ts';
import type { KnownRows } from '../known-rows.ts';
import { replaceTable } from '../tools.ts';
import { Updater } from '../updater.ts';
import { ContainerAddresses } from './container-addresses.ts';
import { guardedAmong } from './guarded.ts';
import { placeAcceptance, separatesBridges } from './host-firewall.ts';
import { type Listener, Listeners } from './listeners.ts';
import { OwnFirewall } from './own-firewall.ts';
import { type Container, planOf } from './plan.ts';
import { rulesOf } from './rules.ts';
import { routeStandIns } from './stand-in-route.ts';
import { type Lan, lanOf } from './way-probe.ts';
import { Ways } from './ways.ts';

type Running = Supervisor['running'];

interface KernelPortsOptions extends Pick<
  ModuleHost,
  'nodeId' | 'agentId' | 'directory' | 'runtimes' | 'supervisor' | 'log'
> {
  readonly rows: KnownRows;
  /** Called when `facts`, `problems` or `withDirect` may have changed. */
  readonly onChange: () => void;
}

export class KernelPorts {
  /** For the other nodes. */
  facts: PortFacts;
  /** One sentence for each. */
  problems: readonly string[] = [];
  readonly #options: KernelPortsOptions;
  readonly #table: string;
  readonly #updater = new Updater(() => this.#update());
  readonly #addresses: ContainerAddresses;
  readonly #firewall: OwnFirewall;
  readonly #listeners = new Listeners();
  readonly #ways = new Ways(() => this.request());
  /** Undefined until the proxy has reported (K1). */
  #open: readonly string[] | undefined;
  /** The last one, and whether it has been acted on. */
  #read: { readonly ruleset: Ruleset; isNew: boolean } | undefined;
  /** The body of the table. Empty: there is none. Undefined: unknown. */
  #loaded: string | undefined;
  #failure: string | undefined;
  #state: 'new' | 'active' | 'leaving' | 'closed' = 'new';
  #checkTimer: NodeJS.Timeout | undefined;
  #scanTimer: NodeJS.Timeout | undefined;

  constructor(options: KernelPortsOptions) {
    const { nodeId, agentId, runtimes, rows } = options;
    const { held: _held, ...saved } = rows.ports?.nodes[nodeId] ?? {};
    this.#options = options;
    this.#table = `ip orion_ports_${agentId.replaceAll(/\W/g, '')}`;
    this.#addresses = new ContainerAddresses(runtimes.container.engine, agentId);
    this.#firewall = new OwnFirewall(saved.firewall);
    this.facts = saved;
  }

  /** Call when the supervisor has adopted the replicas. */
  start(): void {
    if (this.#state === 'new') this.#state = 'active';
    this.request();
  }

  request(): void {
    if (this.#state === 'active') this.#updater.request();
  }

  /** K4. Undefined if the status need not wait. The leader drops one that a later status has overtaken. */
  untilCarried({ state, ready }: Status, assigned: Assigned | undefined): Promise<unknown> | undefined {
    const row = assigned && this.#options.rows.service(assigned.service);
    if (row?.isSingle !== true || row.waitsForReady === true || state !== 'running' || ready === false)
      return undefined;
    return Promise.race([this.#updater.done, sleep(agentLimits.carriedWaitMs, { clock: unrefClock })]);
  }

  /** `open`: the sockets of the proxy. */
  onProxy(open: readonly string[] | undefined): void {
    if (isDeepStrictEqual(open, this.#open)) return;
    this.#open = open;
    this.request();
  }

  /** K2. The checks of containers' networks read it anyway, which spares the timer. */
  onRuleset(ruleset: Ruleset): void {
    this.#read = { ruleset, isNew: true };
    this.request();
  }

  /** Adds where each one sees a stand-in as the source (K4 of src/proxy/loopback.ts). */
  withDirect(replicas: readonly ServingReplica[]): readonly ServingReplica[] {
    const { rows, runtimes } = this.#options;
    if (rows.ports === undefined) return replicas;
    const running = new Map(this.#running.map((one) => [one.assigned.assignmentId, one]));
    const { isRootless } = runtimes.container;
    const directOf = ({ id, ports }: ServingReplica): ServingReplica['direct'] => {
      const { assigned, process } = running.get(id) ?? {};
      if (assigned === undefined) return undefined;
      if (sharesLoopback(assigned.workload)) return { host: '127.0.0.1', ports };
      if (isRootless === true) return undefined;
      return { host: this.#addresses.find(id, process?.pid), ports: innerPorts(assigned.workload, ports) };
    };
    return replicas.map((one) => Object.assign({ direct: directOf(one) }, one));
  }

  /** Call when the agent stops together with its services. */
  async leave(): Promise<void> {
    this.#state = 'leaving';
    this.#updater.request();
    await this.#updater.done;
    this.close();
  }

  close(): void {
    this.#state = 'closed';
    clearTimeout(this.#checkTimer);
    clearTimeout(this.#scanTimer);
    this.#ways.close();
  }

  async #update(): Promise<void> {
    if (this.#state === 'closed') return;
    const { log, onChange } = this.#options;
    const failures: string[] = [];
    const attempt = (work: Promise<void>): Promise<void> =>
      work.catch((error: unknown) => void failures.push(messageOf(error)));
    const { isPublished, isCarried } = this.#needs();
    await attempt(routeStandIns(this.#options.agentId, isPublished));
    if (isPublished || isCarried) {
      const bridged = this.#running.filter(({ assigned }) => isBridged(assigned));
      const pids = new Map(bridged.map(({ assigned, process }) => [assigned.assignmentId, process.pid]));
      // While the engine does not respond, its containers still run, so an earlier agent's rules stay (K1).
      const isListed = await this.#addresses.refresh(pids).then(
        () => true,
        () => false,
      );
      if (isCarried && (isListed || this.#loaded !== undefined)) await attempt(this.#carry());
    }
    if (!isCarried) await attempt(this.#remove());
    const [failure] = failures;
    if (failure !== undefined && failure !== this.#failure)
      log({ error: failure }, 'cannot publish ports in the kernel');
    this.#failure = failure;
    if (failure !== undefined)
      this.problems = [`Containers do not see the addresses of their clients: ${failure}.`];
    if (this.#state !== 'active') return;
    if (isPublished || isCarried) this.#checkTimer ??= this.#checkLater();
    onChange();
  }

  #checkLater(): NodeJS.Timeout {
    clearTimeout(this.#checkTimer);
    const check = (): void => {
      this.#checkTimer = undefined;
      this.#read = undefined;
      this.request();
    };
    return setTimeout(check, agentLimits.dataPathCheckMs + agentLimits.firewallSettleMs).unref();
  }

  get #running(): Running {
    return this.#options.supervisor().running.filter(({ assigned }) => !isAttempt(assigned));
  }

  get #onHostNetwork(): Running {
    if (this.#options.rows.address === undefined) return [];
    return this.#running.filter(({ assigned }) => assigned.workload.container?.network === 'host');
  }

  #needs(): { readonly isPublished: boolean; readonly isCarried: boolean } {
    const { ports, services, kept } = this.#options.rows;
    if (ports === undefined || this.#state === 'leaving') return { isPublished: false, isCarried: false };
    const rows = [...services.values()];
    return {
      isPublished: kept !== undefined || rows.some((row) => row.ports.some((one) => one.publish ?? one.only)),
      isCarried:
        rows.some(({ isSingle, home }) => isSingle ?? home) ||
        rows.some((row) => row.ports.some(({ target }) => target)) ||
        this.#onHostNetwork.length > 0 ||
        Object.values(ports.nodes).some(({ listening }) => listening),
    };
  }

  async #carry(): Promise<void> {
    const { nodeId: node, rows, directory } = this.#options;
    if (this.#open === undefined) return; // K1
    const addresses = rows.ports?.addresses ?? {};
    const link = lanOf(addresses[node], Object.values(addresses));
    const links = ownLinks();
    const read = (this.#read ??= { ruleset: await readRuleset(), isNew: true });
    const { ruleset, isNew } = read;
    read.isNew = false;
    const hasTable = ruleset.own.includes(this.#table);
    if (isNew) {
      const wasFlushed = !hasTable && Boolean(this.#loaded);
      if (!hasTable) this.#loaded = '';
      this.#firewall.see({ ruleset, engine: await this.#engineKind(), links, wasFlushed });
      this.#checkTimer = this.#checkLater();
    }
    const lan: Lan | undefined = link && { ...link, answers: !this.#firewall.isProxied };
    if (this.#loaded === undefined) await this.#ways.probe(lan); // K1

    const taken = this.#scan();
    const guarded = guardedAmong(rows.services, { directory, ruleset, links });
    const listening = this.#listeningAmong(
      taken.filter(({ host }) => [undefined, link?.address].includes(host)),
    );
    const { reported: firewall, live } = this.#firewall;
    this.facts = {
      ...(firewall !== undefined && { firewall }),
      ...(guarded.length > 0 && { guarded }),
      ...(listening.length > 0 && { listening }),
    };
    const { reachable, previous } = this.#ways;
    const state = { facts: this.facts, firewall: live, open: this.#open, containers: this.#containers() };
    const plan = planOf({ node, rows, ...state, taken, reachable, previous });
    this.#ways.onPlan(plan.remote);
    this.problems = plan.problems;
    // Docker's rules for published ports would not have applied to connections by name.
    const named = live?.chain === 'DOCKER-USER' ? [] : plan.named;
    const bridges = [...containerBridges, ...routedDevices().filter((one) => /^br-[\da-f]{12}$/.test(one))];
    const body = rulesOf({ ...plan, named }, { lan, bridges, separatesBridges: separatesBridges(ruleset) });
    try {
      if (isNew) await placeAcceptance(ruleset.iptables, true);
    } finally {
      await this.#load(body);
      this.#ways.follow(lan, isNew);
    }
  }

  async #load(body: string): Promise<void> {
    if (body === this.#loaded) return;
    this.#loaded = '';
    await replaceTable(this.#table, body).catch(async (error: unknown) => {
      await replaceTable(this.#table).catch(() => {}); // K3
      throw error;
    });
    this.#loaded = body;
  }

  /** Also removes what an earlier agent has left. */
  async #remove(): Promise<void> {
    if (this.#state !== 'leaving') this.facts = {}; // Its apps keep its firewall on other nodes.
    this.problems = [];
    this.#read = undefined;
    this.#ways.follow(undefined, false);
    if (this.#loaded === '' || this.#options.rows.ports === undefined) return;
    this.#loaded = '';
    const { own, iptables } = await readRuleset();
    if (own.includes(this.#table)) await replaceTable(this.#table);
    const isShared = own.some((one) => one !== this.#table && one.includes(' orion_ports_'));
    if (!isShared) await placeAcceptance(iptables, false);
  }

  async #engineKind(): Promise<Parameters<OwnFirewall['see']>[0]['engine']> {
    const { engine, isRootless } = this.#options.runtimes.container;
    if (isRootless !== false) return isRootless && 'rootless';
    return engine.isPodman().then(
      (isPodman) => (isPodman ? 'podman' : 'docker'),
      () => undefined,
    );
  }

  #containers(): readonly Container[] {
    if (this.#firewall.isProxied) return [];
    const statuses = new Map(this.#options.supervisor().statuses.map((one) => [one.assignmentId, one]));
    return this.#running.flatMap(({ assigned: { assignmentId, service, revision, workload }, process }) => {
      const address = this.#addresses.find(assignmentId, process.pid);
      const { state, ready, ports = {} } = statuses.get(assignmentId) ?? {};
      if (address === undefined) return [];
      const isReady = state === 'running' && ready !== false;
      const condition = isReady ? 'ready' : state === 'stopping' ? 'stopping' : 'unready';
      const proxyProtocol = proxyProtocolPorts(workload) ?? [];
      return { service, revision, condition, address, ports: innerPorts(workload, ports), proxyProtocol };
    });
  }

  /** A container that has just started is about to listen, so it is scanned more often. */
  #scan(): readonly Listener[] {
    const { rows, supervisor } = this.#options;
    const ids = this.#onHostNetwork.map(({ assigned }) => assigned.assignmentId);
    const isYoung = supervisor().statuses.some(
      ({ assignmentId, startedAt = '' }) =>
        ids.includes(assignmentId) && Date.now() - Date.parse(startedAt) < agentLimits.youngListenerMs,
    );
    clearTimeout(this.#scanTimer);
    if (isYoung) this.#scanTimer = setTimeout(() => this.request(), agentLimits.listenerScanMs).unref();
    const hasRange = [...rows.services.values()].some(({ ports }) => ports.some(({ count }) => count));
    return ids.length > 0 || hasRange ? this.#listeners.scan() : [];
  }

  #listeningAmong(listeners: readonly Listener[]): NonNullable<PortFacts['listening']> {
    const services = new Map(
      this.#onHostNetwork.map(({ assigned: { assignmentId, service } }) => [
        String(markOf(this.#options.agentId, assignmentId)),
        service,
      ]),
    );
    if (services.size === 0) return [];
    const marks = this.#listeners.marksOf(listeners, new Set(services.keys()));
    const found = listeners.flatMap(({ protocol, port, inode }) => {
      const service = services.get(marks.get(inode) ?? '');
      return service === undefined ? [] : [[`${protocol} ${port}`, { service, protocol, port }] as const];
    });
    return [...new Map(found).values()].sort((a, b) => a.port - b.port).slice(0, portFactLimits.listeningMax);
  }
}

const isBridged = ({ workload }: Assigned): boolean =>
  workload.runtime === 'container' && hasOwnNetwork(workload);
