// The address at which each container of this node gets its clients. Of several networks, that is the one of its default route, since
// the responses leave there.

import type { Engine } from '../../../src/platform/engine/engine.ts';
import { defaultRoutes } from '../../../src/platform/net/interfaces.ts';
import { isAppNetwork } from '../../runtimes/containers/app-bridges.ts';
import { type BridgePort, listBridgePorts } from '../data-path/bridge-ports.ts';

/** The first process of each running container on a bridge, by assignment. */
type Running = ReadonlyMap<string, number>;

export class ContainerAddresses {
  readonly #engine: Engine;
  readonly #agentId: string;
  #ports: readonly BridgePort[] = [];
  /** The process and the gateway of each container that `#ports` has. */
  #listed: ReadonlySet<string> = new Set();
  #addresses: ReadonlyMap<string, { readonly pid: number; readonly address: string }> = new Map();

  constructor(engine: Engine, agentId: string) {
    this.#engine = engine;
    this.#agentId = agentId;
  }

  /** Undefined until `refresh` has seen this process. */
  find(assignmentId: string, pid: number | undefined): string | undefined {
    const known = this.#addresses.get(assignmentId);
    return known?.pid === pid ? known?.address : undefined;
  }

  /** Asks the engine only about a new container or route. If that rejects, the known containers keep their addresses. */
  async refresh(running: Running): Promise<void> {
    const containers = [...running].map(([id, pid]) => {
      const gateway = defaultRoutes(pid)[0]?.router;
      return { id, pid, gateway, key: `${pid} ${gateway}` };
    });
    if (containers.every(({ key }) => this.#listed.has(key))) return;
    this.#ports = await listBridgePorts(this.#engine, this.#agentId, this.#ports);
    const found = containers.flatMap((one) => {
      const own = this.#ports.filter(({ assignmentId }) => assignmentId === one.id);
      const port =
        own.find(({ gateway }) => gateway === one.gateway) ??
        own.find(({ network }) => isAppNetwork(network)) ??
        own[0];
      return port === undefined ? [] : { ...one, address: port.address };
    });
    this.#listed = new Set(found.map(({ key }) => key));
    this.#addresses = new Map(found.map((one) => [one.id, one]));
  }
}
