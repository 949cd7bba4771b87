// The port through which the client-facing parts choose a replica (balancer.ts) and connect to it (dialler.ts).

import type { Duplex } from 'node:stream';
import type { Flow } from './flow.ts';

/** A replica that may get connections. */
export interface Backend {
  /** Name of its assignment. */
  readonly id: string;
  readonly service: string;
  readonly index: number;
  readonly revision: number;
  readonly node: string;
  /** The ports that expect the PROXY protocol. A connection to them belongs to one client. */
  readonly proxyProtocol?: readonly string[] | undefined;
}

/** A replica, and its ports by name. */
export interface Replica extends Backend {
  readonly ports: Readonly<Record<string, number>>;
}

export interface Wanted {
  readonly service: string;
  /** Name of a port; absent: the first. */
  readonly port?: string | undefined;
  /** The id of the client's previous replica, which is chosen if it is still available. */
  readonly preferred?: string | undefined;
  /** The client has come to a published port, which stays open while the only container fails its check. */
  readonly isPublished?: boolean | undefined;
  /** Ids of the replicas already tried. */
  readonly except?: ReadonlySet<string> | undefined;
}

export interface Backends {
  /** An available replica with the fewest open requests, if any. */
  choose(wanted: Wanted): Backend | undefined;
  /** Opens a TCP connection to the replica, directly or through its node's proxy. Rejects on refusal or timeout. */
  open(backend: Backend, port: string | undefined, flow: Flow): Promise<Duplex>;
  /** Starts a request or connection. Call the result once with the outcome; consecutive failures eject the replica for a while. */
  begin(backend: Backend): (outcome: 'served' | 'failed') => void;
  /** Whether the replica still gets new requests. */
  isOffered(backend: Backend): boolean;
  /** Whether the replica's machine seems dead, and another replica could take over. */
  shouldLeave(backend: Backend, wanted: Wanted): boolean;
  /** Calls `listener` whenever `shouldLeave` may have become true. */
  onSuspicion(listener: () => void): void;
}
