// Keeps the networks of containers working, and makes a replica unready while its network does not.
//
// P1. A check runs when a container starts or ends, and periodically while one is on a bridge. A Docker that orion has used is checked
//     without containers, too, because its next build or start needs the rules.
// P2. A repair comes before the probes, so a flush of the firewall changes no status.
// P3. A probe from within an app needs a process. It runs only after the firewall has changed or the app has got a container, and
//     while it fails.
// P4. A fault must be seen in two checks in a row. A check that cannot run changes nothing.

import { messageOf } from '../../../src/lib/errors.ts';
import { networkFaultPrefix } from '../../../src/model/services/replica.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import type { Lifecycle } from '../../lifecycle.ts';
import { agentLimits } from '../../limits.ts';
import type { ModuleHost } from '../../module.ts';
import { isAttempt } from '../../replicas/attempt.ts';
import type { Status } from '../../replicas/status.ts';
import { isAppNetwork } from '../../runtimes/containers/app-bridges.ts';
import { hasOwnNetwork, innerPorts } from '../../runtimes/containers/container-network.ts';
import { recordedEngine } from '../../runtimes/containers/engine-choice.ts';
import { mayConfigureNetwork } from '../capabilities.ts';
import { Updater } from '../updater.ts';
import { type BridgePort, listBridgePorts } from './bridge-ports.ts';
import { Bridges } from './bridges.ts';
import { type Bridged, mayFilter, probeFromNode, probeFromWithin } from './probes.ts';
import { FirewallRepair, type FirewallState, type RepairHost } from './repair.ts';

type Host = RepairHost & Pick<ModuleHost, 'supervisor'>;

export class DataPaths implements Lifecycle {
  readonly #host: Host;
  readonly #updater = new Updater(() => this.#update());
  /** Undefined without root. */
  readonly #repair: FirewallRepair | undefined;
  readonly #bridges: Bridges;
  #listed: { readonly pids: string; readonly ports: readonly BridgePort[] } = { pids: '', ports: [] };
  /** P3: the containers that have passed under these filters. */
  #passed = { filters: '', containers: new Set<string>() };
  /** P4: the containers that had a fault in the last check. */
  #suspects: ReadonlySet<string> = new Set();
  #isDocker = false;
  #isActive = false;
  #problem: string | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(host: Host) {
    this.#host = host;
    this.#bridges = new Bridges(host.log);
    this.#repair = mayConfigureNetwork() ? new FirewallRepair(host) : undefined;
  }

  start(): void {
    this.#isActive = true;
    this.#updater.request();
  }

  onStatus(_status: Status, assigned: Assigned | undefined): void {
    if (!this.#isActive || assigned?.workload.runtime !== 'container') return;
    if (this.#timer === undefined || this.#pids !== this.#listed.pids) this.#updater.request();
  }

  close(): void {
    this.#isActive = false;
    clearTimeout(this.#timer);
  }

  /** Of the containers on bridges. */
  get #pids(): string {
    return this.#host
      .supervisor()
      .running.filter(
        ({ assigned: { workload } }) => workload.runtime === 'container' && hasOwnNetwork(workload),
      )
      .map(({ process }) => process.pid)
      .join();
  }

  async #update(): Promise<void> {
    if (!this.#isActive) return;
    const { directory, log } = this.#host;
    const problem = await this.#check().then(() => undefined, messageOf);
    clearTimeout(this.#timer);
    this.#timer = undefined;
    if (this.#pids === '' && !(this.#isDocker && recordedEngine(directory) !== undefined)) return; // P1
    if (problem !== undefined && problem !== this.#problem)
      log({ error: problem }, 'cannot check the networks of containers');
    this.#problem = problem;
    this.#timer = setTimeout(() => this.#updater.request(), agentLimits.dataPathCheckMs).unref();
  }

  async #check(): Promise<void> {
    const { runtimes, agentId } = this.#host;
    const { engine } = runtimes.container;
    this.#isDocker = !(await engine.isPodman());
    const pids = this.#pids;
    if (pids !== this.#listed.pids)
      this.#listed = {
        pids,
        ports: await listBridgePorts(this.#host.runtimes.container, agentId, this.#listed.ports),
      };
    const { ports } = this.#listed;
    if (ports.length === 0 && !this.#isDocker) return;
    if (this.#repair === undefined) return this.#probe(undefined);
    await this.#bridges.restore(ports);
    const firewall = (await this.#repair.run(ports)) ?? (await this.#repair.run(ports)); // P2: the second run verifies the first.
    if (firewall !== undefined) await this.#probe(firewall);
  }

  async #probe(firewall: FirewallState | undefined): Promise<void> {
    const replicas = this.#listed.ports.flatMap((port) => this.#replicaAt(port) ?? []);
    const own = await Promise.all(
      replicas.map(async (one) => firewall?.faults.get(one.container) ?? probeFromNode(one)),
    );
    const reached = replicas.filter((_, at) => own[at] === undefined);
    const ofApps = firewall && (await this.#probeApps(reached, firewall.filters));
    const suspects = new Set<string>();
    for (const [at, { container, network, assigned }] of replicas.entries()) {
      const fault = own[at] ?? ofApps?.get(network);
      if (fault !== undefined) suspects.add(container);
      if (fault === undefined || this.#suspects.has(container))
        this.#host.supervisor().setPathFault(assigned.assignmentId, fault && networkFaultPrefix + fault); // P4
    }
    if (this.#suspects.size === 0 && suspects.size > 0) this.#updater.request();
    this.#suspects = suspects;
  }

  /** Returns the faults by network. */
  async #probeApps(replicas: readonly Bridged[], filters: string): Promise<ReadonlyMap<string, string>> {
    const passed = filters === this.#passed.filters ? this.#passed.containers : undefined;
    const containers = new Set<string>();
    const faults = new Map<string, string>();
    const probe = async (network: string): Promise<void> => {
      const members = replicas.filter((one) => one.network === network && !mayFilter(one));
      const isKnown = members.every(({ container }) => passed?.has(container));
      const fault = isKnown ? undefined : await probeFromWithin(members, !this.#isDocker); // P3
      if (fault === undefined) for (const { container } of members) containers.add(container);
      else faults.set(network, fault);
    };
    const networks = [...new Set(replicas.map((one) => one.network).filter(isAppNetwork))];
    while (networks.length > 0) await Promise.all(networks.splice(0, agentLimits.appProbesMax).map(probe));
    this.#passed = { filters, containers };
    return faults;
  }

  /** Undefined for a job, which has no readiness, and on a network that apps share. */
  #replicaAt(port: BridgePort): Bridged | undefined {
    const live = this.#host.supervisor().liveOf(port.assignmentId ?? '');
    if (live === undefined || isAttempt(live.assigned)) return undefined;
    const { assigned, process, ports } = live;
    if (assigned.workload.app !== undefined && !isAppNetwork(port.network)) return undefined;
    return { ...port, assigned, process, ports: Object.values(innerPorts(assigned.workload, ports)) };
  }
}
