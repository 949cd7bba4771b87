// Where each container of this node gets its clients. Of several networks, that is the one of its default route, since the responses
// leave there.

import { sharesLoopback } from '../../../src/model/network/client-source.ts';
import { proxyProtocolPorts } from '../../../src/model/network/published-ports.ts';
import { defaultRoutes } from '../../../src/platform/net/interfaces.ts';
import type { ModuleHost } from '../../module.ts';
import { isAttempt } from '../../replicas/attempt.ts';
import type { ServingReplica, Supervisor } from '../../replicas/supervisor.ts';
import { isAppNetwork } from '../../runtimes/containers/app-bridges.ts';
import { hasOwnNetwork, innerPorts } from '../../runtimes/containers/container-network.ts';
import { type BridgePort, listBridgePorts } from '../data-path/bridge-ports.ts';
import type { Container } from './plan.ts';

type Host = Pick<ModuleHost, 'agentId' | 'runtimes' | 'supervisor'>;
type Running = Supervisor['running'][number];

const isStandalone = ({ assigned: { workload } }: Running): boolean =>
  workload.runtime === 'container' && workload.app === undefined && hasOwnNetwork(workload);

export class OwnContainers {
  readonly #host: Host;
  #ports: readonly BridgePort[] = [];
  /** The process and the gateway of each container that has an address. */
  #listed: ReadonlySet<string> = new Set();
  /** By its first process. */
  #addresses: ReadonlyMap<number, string> = new Map();

  constructor(host: Host) {
    this.#host = host;
  }

  /** Asks the engine only about a new container or route. If that rejects, the known containers keep their addresses. */
  async refresh(): Promise<void> {
    const { agentId, runtimes } = this.#host;
    const containers = this.#running
      .filter(({ assigned: { workload } }) => workload.runtime === 'container' && hasOwnNetwork(workload))
      .map(({ assigned: { assignmentId: id }, process: { pid } }) => {
        const gateway = defaultRoutes(pid)[0]?.router;
        return { id, pid, gateway, key: `${id} ${pid} ${gateway}` };
      });
    if (containers.every(({ key }) => this.#listed.has(key))) return;
    this.#ports = await listBridgePorts(runtimes.container, agentId, this.#ports);
    const found = containers.flatMap(({ id, pid, gateway, key }) => {
      const own = this.#ports.filter(({ assignmentId }) => assignmentId === id);
      const port =
        own.find((one) => one.gateway === gateway) ??
        own.find(({ network }) => isAppNetwork(network)) ??
        own[0];
      return port === undefined ? [] : { pid, key, address: port.address };
    });
    this.#listed = new Set(found.map(({ key }) => key));
    this.#addresses = new Map(found.map(({ pid, address }) => [pid, address]));
  }

  /** Those on bridges whose addresses `refresh` has found. */
  get all(): readonly Container[] {
    const statuses = new Map(this.#host.supervisor().statuses.map((one) => [one.assignmentId, one]));
    return this.#running.flatMap(({ assigned: { assignmentId, service, revision, workload }, process }) => {
      const address = this.#addresses.get(process.pid);
      const { state, ready, ports = {} } = statuses.get(assignmentId) ?? {};
      if (address === undefined || sharesLoopback(workload)) return [];
      const isReady = state === 'running' && ready !== false;
      const condition = isReady ? 'ready' : state === 'stopping' ? 'stopping' : 'unready';
      const proxyProtocol = proxyProtocolPorts(workload) ?? [];
      return { service, revision, condition, address, ports: innerPorts(workload, ports), proxyProtocol };
    });
  }

  get hasStandalone(): boolean {
    return this.#running.some(isStandalone);
  }

  /** The addresses of those on the engine's default bridge. Those of a rootless engine are not on this machine. */
  get standalone(): readonly string[] {
    if (this.#host.runtimes.container.isRootless === true) return [];
    return this.#running
      .filter(isStandalone)
      .flatMap(({ process }) => this.#addresses.get(process.pid) ?? []);
  }

  /** Adds where each replica sees a stand-in as the source (K4 of src/proxy/loopback.ts). */
  withDirect(replicas: readonly ServingReplica[]): readonly ServingReplica[] {
    const running = new Map(this.#running.map((one) => [one.assigned.assignmentId, one]));
    const { isRootless } = this.#host.runtimes.container;
    const directOf = ({ id, ports }: ServingReplica): ServingReplica['direct'] => {
      const { assigned, process } = running.get(id) ?? {};
      if (assigned === undefined || process === undefined) return undefined;
      if (sharesLoopback(assigned.workload)) return { host: '127.0.0.1', ports };
      if (isRootless === true) return undefined;
      return { host: this.#addresses.get(process.pid), ports: innerPorts(assigned.workload, ports) };
    };
    return replicas.map((one) => Object.assign({ direct: directOf(one) }, one));
  }

  get #running(): readonly Running[] {
    return this.#host.supervisor().running.filter(({ assigned }) => !isAttempt(assigned));
  }
}
