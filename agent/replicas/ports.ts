// Allocates this node's ports to replicas.
//
// N1. A port belongs to one replica at a time, which keeps it across restarts unless another program has taken it.
// N2. A port is reserved before it is probed, so two replicas that start together never choose the same one.
// N3. A port is free only if nothing listens on it at any IPv4 or IPv6 address. Otherwise a client that resolves `localhost` to ::1
//     would reach another program.

import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';
import { isErrno } from '../../src/lib/errors.ts';
import type { Workload } from '../../src/model/objects.ts';
import { describeHolder, listenersOn } from '../../src/platform/net/port-holder.ts';

/** `[from, to)`, below the kernel's ephemeral ports (from 32768 on Linux). */
const range = { from: 20_000, to: 32_768 };
const attemptsMax = 200;

export type PortsResult =
  | { readonly kind: 'reserved'; readonly ports: Readonly<Record<string, number>> }
  | { readonly kind: 'inUse'; readonly message: string };

export class PortBook {
  /** Assignment id by port. */
  readonly #holders = new Map<number, string>();

  /**
   * Reserves all of a workload's ports or none. Fixed ports are taken as given; others keep their `held` number if it is free,
   * or get a new one. Held ports that are not reused are released.
   */
  async reserve(request: {
    readonly assignmentId: string;
    readonly wanted: Workload['ports'];
    readonly held: Readonly<Record<string, number>>;
  }): Promise<PortsResult> {
    const { assignmentId, wanted, held } = request;
    this.release(assignmentId);
    const ports: Record<string, number> = {};
    for (const { name, port } of wanted) {
      const chosen =
        port === undefined
          ? await this.#choose(assignmentId, held[name])
          : await this.#tryTake(assignmentId, port);
      if (chosen === undefined) {
        this.release(assignmentId);
        const message =
          port === undefined
            ? `no port from ${range.from} to ${range.to - 1} is free on this node (asked for as ${name})`
            : `port ${port} is not free on this node (asked for as ${name})${this.#explain(port)}`;
        return { kind: 'inUse', message };
      }
      ports[name] = chosen;
    }
    return { kind: 'reserved', ports };
  }

  /** Registers the ports of a process that is already running. */
  adopt(assignmentId: string, ports: Readonly<Record<string, number>>): void {
    for (const port of Object.values(ports)) this.#holders.set(port, assignmentId);
  }

  release(assignmentId: string): void {
    for (const [port, holder] of this.#holders) if (holder === assignmentId) this.#holders.delete(port);
  }

  #explain(port: number): string {
    const holder = this.#holders.get(port);
    if (holder !== undefined) return `: replica ${holder} has it`;
    const listener = describeHolder(port);
    return listener === undefined ? '' : `: ${listener} listens on it`;
  }

  async #choose(assignmentId: string, held: number | undefined): Promise<number | undefined> {
    if (held !== undefined && (await this.#tryTake(assignmentId, held)) !== undefined) return held;
    for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
      const port = await this.#tryTake(assignmentId, randomInt(range.from, range.to));
      if (port !== undefined) return port;
    }
    return undefined;
  }

  async #tryTake(assignmentId: string, port: number): Promise<number | undefined> {
    if (this.#holders.has(port)) return undefined;
    this.#holders.set(port, assignmentId); // N2
    for (const host of hosts) {
      if (await isFree(port, host)) continue;
      this.#holders.delete(port);
      return undefined;
    }
    return port;
  }
}

/** IPv4 and IPv6 are probed separately. By default, Node would include IPv4 in `::`. */
const hosts = ['127.0.0.1', '0.0.0.0', '::1', '::'];

/**
 * False only if something listens there, so a machine without IPv6 passes. For a port that this agent may not bind (below
 * 1024), the kernel's socket table decides.
 */
function isFree(port: number, host: string): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', (error) =>
      resolve(isErrno(error, 'EACCES') ? listenersOn(port).length === 0 : !isErrno(error, 'EADDRINUSE')),
    );
    server.listen({ port, host, exclusive: true, ipv6Only: host.includes(':') }, () =>
      server.close(() => resolve(true)),
    );
  });
}
