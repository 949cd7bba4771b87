// Idle connections to replicas. The most recently used is taken first, so that the others can expire.

import type { Backend, Backends } from '../backends.ts';
import type { Flow } from '../flow.ts';
import { httpLimits } from './limits.ts';
import { ReplicaConnection } from './replica-connection.ts';

interface Kept {
  readonly connection: ReplicaConnection;
  readonly sinceMs: number;
  readonly untilMs: number;
  readonly isWanted: () => boolean;
}

export class ReplicaPool {
  readonly #backends: Backends;
  /** By {@link keyOf}, the one used last at the end. */
  readonly #kept = new Map<string, Kept[]>();

  constructor(backends: Backends) {
    this.#backends = backends;
  }

  /** An open connection, if any. `isSafe`: the request can be retried if the replica closes it at this moment. */
  take(
    backend: Backend,
    port: string | undefined,
    flow: Flow,
    isSafe: boolean,
  ): ReplicaConnection | undefined {
    const kept = this.#kept.get(keyOf(backend, port, flow));
    if (kept === undefined) return undefined;
    const nowMs = performance.now();
    for (let last = kept.pop(); last !== undefined; last = kept.pop()) {
      if (last.connection.isClosed) continue;
      if (nowMs < last.untilMs && (isSafe || nowMs - last.sinceMs < httpLimits.keptUnsafeMs))
        return last.connection;
      kept.push(last);
      return undefined; // the others have waited for longer
    }
    return undefined;
  }

  async open(
    backend: Backend,
    port: string | undefined,
    flow: Flow,
    backends: Pick<Backends, 'open'> = this.#backends,
  ): Promise<ReplicaConnection> {
    const socket = await backends.open(backend, port, flow);
    const key = keyOf(backend, port, flow);
    // The PROXY protocol names one client, and a pool for each would have no bound.
    if (backend.proxyProtocol !== undefined)
      return new ReplicaConnection(socket, (connection) => connection.destroy());
    const isWanted = (): boolean => backends !== this.#backends || this.#backends.isOffered(backend);
    return new ReplicaConnection(socket, (connection, keptMs) =>
      this.#keep(key, connection, keptMs, isWanted),
    );
  }

  get isEmpty(): boolean {
    return this.#kept.size === 0;
  }

  /** Closes expired connections, and those that would delay a replica's stop (K3 of loopback.ts). */
  poll(): void {
    const nowMs = performance.now();
    for (const [key, kept] of this.#kept) {
      const staying = kept.filter(({ connection, untilMs, isWanted }) => {
        if (untilMs <= nowMs || !isWanted()) connection.destroy();
        return !connection.isClosed;
      });
      if (staying.length === 0) this.#kept.delete(key);
      else this.#kept.set(key, staying);
    }
  }

  #keep(key: string, connection: ReplicaConnection, keptMs: number, isWanted: () => boolean): void {
    let kept = this.#kept.get(key);
    if (kept === undefined) this.#kept.set(key, (kept = []));
    if (kept.length >= httpLimits.keptMax) return connection.destroy();
    const sinceMs = performance.now();
    kept.push({ connection, sinceMs, untilMs: sinceMs + keptMs, isWanted });
  }
}

/** Requests with the same key may share a connection. */
export const keyOf = ({ id }: Backend, port: string | undefined, { kind, origin, standIn }: Flow): string =>
  `${id}/${port ?? ''}/${kind}/${standIn ?? origin}`;
