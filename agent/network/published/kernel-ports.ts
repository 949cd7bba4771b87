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
import type { PortFacts } from '../../../src/model/network/port-facts-schema.ts';
import { containerBridges } from '../../../src/model/network/service-address.ts';
import { routedDevices } from '../../../src/platform/net/interfaces.ts';
import { isDenial, ownLinks } from '../../../src/platform/net/iptables.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import type { KeptAddresses } from '../../address/kept-addresses.ts';
import { agentLimits } from '../../limits.ts';
import type { ModuleHost } from '../../module.ts';
import type { Status } from '../../replicas/status.ts';
import type { ServingReplica } from '../../replicas/supervisor.ts';
import { readRuleset, type Ruleset } from '../data-path/ruleset.ts';
import type { KnownRows } from '../known-rows.ts';
import { replaceTable } from '../tables.ts';
import { Updater } from '../updater.ts';
import { guardedAmong } from './guarded.ts';
import { blockingTablesOf, inputFirewallOf, placeAcceptance, separatesBridges } from './host-firewall.ts';
import { Listeners } from './listeners.ts';
import { OwnContainers } from './own-containers.ts';
import { OwnFirewall } from './own-firewall.ts';
import { addressesIn, planOf } from './plan.ts';
import { rulesOf } from './rules.ts';
import { routeStandIns } from './stand-in-route.ts';
import { type Lan, lanOf } from './way-probe.ts';
import { Ways } from './ways.ts';

interface KernelPortsOptions extends Pick<
  ModuleHost,
  'nodeId' | 'agentId' | 'directory' | 'runtimes' | 'supervisor' | 'log'
> {
  readonly rows: KnownRows;
  readonly addresses: Pick<KeptAddresses, 'held' | 'lan'>;
  readonly routePorts: readonly number[];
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
  readonly #containers: OwnContainers;
  readonly #firewall: OwnFirewall;
  readonly #listeners: Listeners;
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

  constructor(options: KernelPortsOptions) {
    const { nodeId, agentId, rows } = options;
    const { held: _held, ...saved } = rows.ports?.nodes[nodeId] ?? {};
    this.#options = options;
    this.#table = `ip orion_ports_${agentId.replaceAll(/\W/g, '')}`;
    this.#containers = new OwnContainers(options);
    this.#listeners = new Listeners(options, () => this.request());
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

  /** For the proxy. The machine has stand-ins only while the leader sends the row of ports. */
  withDirect(replicas: readonly ServingReplica[]): readonly ServingReplica[] {
    return this.#options.rows.ports === undefined ? replicas : this.#containers.withDirect(replicas);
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
      // While the engine does not respond, its containers still run, so an earlier agent's rules stay (K1).
      const isListed = await this.#containers.refresh().then(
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

  /** Whether the firewall of one machine may hold for the programs of another (P7 of plan.ts). */
  get #hasHomes(): boolean {
    const { keptAddresses, services } = this.#options.rows;
    return keptAddresses.length > 0 || [...services.values()].some(({ home }) => home !== undefined);
  }

  get #hasListeners(): boolean {
    return (this.#options.rows.address !== undefined || this.#hasHomes) && this.#listeners.services.size > 0;
  }

  /** `isPublished`: the proxy needs stand-ins. `isCarried`: the kernel has work, or other nodes need this one's firewall. */
  #needs(): { readonly isPublished: boolean; readonly isCarried: boolean } {
    const { ports, services, kept } = this.#options.rows;
    const isWitness = this.#options.rows.isWitness(this.#options.nodeId);
    if (ports === undefined || isWitness || this.#state === 'leaving')
      return { isPublished: false, isCarried: false };
    const rows = [...services.values()];
    return {
      isPublished: kept !== undefined || rows.some((row) => row.ports.some((one) => one.publish ?? one.only)),
      isCarried:
        rows.some(({ isSingle, home }) => isSingle ?? home) ||
        rows.some((row) => row.ports.some(({ target }) => target)) ||
        this.#hasListeners ||
        this.#options.addresses.held.length > 0 ||
        this.#containers.hasStandalone ||
        Object.values(ports.nodes).some(({ listening }) => listening),
    };
  }

  async #carry(): Promise<void> {
    const { nodeId: node, rows, directory, addresses, routePorts } = this.#options;
    // No proxy runs while no service has a port.
    const open =
      this.#open ?? ([...rows.services.values()].some(({ ports }) => ports.length > 0) ? undefined : []);
    if (open === undefined) return; // K1
    const { ruleset, isNew } = await this.#readFirewall();
    const { reported, live, isProxied } = this.#firewall;
    // Clients arrive in the network of the kept addresses, also if the cluster uses another one, such as a VPN.
    const { lan: own = rows.ports?.addresses[node] } = addresses;
    const apart = own !== undefined && own !== rows.ports?.addresses[node] ? { lan: own } : {};
    const link = lanOf(own, addressesIn({ node, rows, facts: apart }).values());
    const lan: Lan | undefined = link && { ...link, answers: !isProxied };
    if (this.#loaded === undefined) await this.#ways.probe(lan); // K1

    const hasRange = [...rows.services.values()].some(({ ports }) => ports.some(({ count }) => count));
    const hasLeft = rows.keptAddresses.some((one) => one.node === node && one.services.length > 0);
    const taken = hasRange || hasLeft || this.#hasListeners ? this.#listeners.sockets.scan() : [];
    const listening = this.#hasListeners ? this.#listeners.among(taken, link?.address) : [];
    const guarded = guardedAmong(rows.services, { directory, ruleset, links: ownLinks() });
    const input = this.#hasHomes ? inputFirewallOf(ruleset, ownLinks()) : undefined;
    this.facts = {
      ...(reported !== undefined && { firewall: reported }),
      ...(input !== undefined && { input }),
      ...(guarded.length > 0 && { guarded }),
      ...(listening.length > 0 && { listening }),
      ...apart,
    };
    const { reachable, previous } = this.#ways;
    const containers = isProxied ? [] : this.#containers.all;
    const plan = planOf({
      node,
      rows,
      facts: this.facts,
      firewall: live,
      held: addresses.held,
      open,
      routePorts,
      taken,
      containers,
      reachable,
      previous,
    });
    this.#ways.onPlan(plan.remote);
    const hasPorts = plan.carried.some(({ way }) => way.kind === 'container');
    this.problems = [...plan.problems, ...(hasPorts ? blockingTablesOf(ruleset) : [])];

    // The user's rules for published ports must not begin to apply to connections by name.
    const named = live?.rules.some(isDenial) === true ? [] : plan.named;
    const bridges = [...containerBridges, ...routedDevices().filter((one) => /^br-[\da-f]{12}$/.test(one))];
    const body = rulesOf(
      { ...plan, named },
      { lan, bridges, separatesBridges: separatesBridges(ruleset), standalone: this.#containers.standalone },
    );
    try {
      if (isNew) await placeAcceptance(ruleset.iptables, true);
    } finally {
      await this.#load(body);
      this.#ways.follow(lan, isNew);
    }
  }

  /** The last ruleset, or a new one if a check is due (K2). `isNew`: no update has had it yet. */
  async #readFirewall(): Promise<{ readonly ruleset: Ruleset; readonly isNew: boolean }> {
    const read = (this.#read ??= { ruleset: await readRuleset(), isNew: true });
    const { ruleset, isNew } = read;
    read.isNew = false;
    if (isNew) {
      const hasTable = ruleset.own.includes(this.#table);
      const wasFlushed = !hasTable && Boolean(this.#loaded);
      if (!hasTable) this.#loaded = '';
      this.#firewall.see({ ruleset, engine: await this.#engineKind(), links: ownLinks(), wasFlushed });
      this.#checkTimer = this.#checkLater();
    }
    return { ruleset, isNew };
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
}
