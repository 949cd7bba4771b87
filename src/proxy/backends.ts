// What the parts of the proxy that speak with clients need of replicas: one that serves, and a connection to it.
// balancer.ts chooses and watches them, dialler.ts connects.

import type { Duplex } from 'node:stream';

/** A replica that may get connections. */
export interface Backend {
  /** Name of its assignment. */
  readonly id: string;
  readonly service: string;
  readonly index: number;
  readonly revision: number;
  readonly node: string;
}

export interface Wanted {
  readonly service: string;
  /** Name of a port; absent: the first. */
  readonly port?: string | undefined;
  /** Id of the replica that a client had before: taken if it still serves. */
  readonly preferred?: string | undefined;
  /** Ids of those that were tried already. */
  readonly except?: ReadonlySet<string> | undefined;
}

export interface Backends {
  /** Of the replicas that serve, one with the fewest open requests; undefined: there is none. */
  choose(wanted: Wanted): Backend | undefined;
  /** Opens a TCP connection to the replica, directly or through the proxy of its node. Rejects when nothing accepts it in time. */
  open(backend: Backend, port: string | undefined): Promise<Duplex>;
  /** A request or a connection begins. Call the answer once, with how it ended: several failures in a row, and others are chosen for a while. */
  begin(backend: Backend): (outcome: 'served' | 'failed') => void;
}
