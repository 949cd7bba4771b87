// What a feature declares in its feature.ts, and the parts of a peer that it gets. features.ts lists the declarations.

import type { LookupFunction } from 'node:net';
import type { Clock } from '../lib/clock.ts';
import type { Security } from '../lib/endpoint.ts';
import type { Log } from '../lib/log.ts';
import type { Event } from '../model/objects.ts';
import type { SecretUse } from '../model/security/secret-uses.ts';
import type { ClusterConfig } from '../platform/config/cluster.ts';
import type { BackupHeader, BackupPart } from '../protocol/backup.ts';
import type { Api } from './api/api.ts';
import type { Bodies } from './api/bodies.ts';
import type { Registrar } from './api/context.ts';
import type { Handler } from './api/handle.ts';
import type { ServeLinked } from './api/linked.ts';
import type { Spec } from './api/spec/route.ts';
import type { Controller, Propose } from './control/leader-loop.ts';
import type { Agents } from './dispatcher/agents.ts';
import type { Dispatcher } from './dispatcher/dispatcher.ts';
import type { Deliver } from './dispatcher/secrets.ts';
import type { Peer } from './peer/peer.ts';
import type { Ports } from './ports.ts';
import type { ClusterSecurity } from './security/cluster-security.ts';
import type { Metric } from './telemetry/registry.ts';

export interface Feature {
  /** The OpenAPI entry and the role of each of its routes. Reads and watches of a kind need none. */
  readonly spec?: Spec;
  /** Called before the API listens and before the peer joins its cluster. Features must not depend on each other's order. */
  readonly start?: (host: FeatureHost) => RunningFeature | Promise<RunningFeature>;
  /** Like `start`, for a feature that the scheduler calls: it starts before the scheduler, and stops after it. */
  readonly startEarly?: (host: PeerHost) => RunningFeature;
  /** Restores its files from a backup into the data directory of a peer that is not running. */
  readonly restore?: (
    dataDir: string,
    header: BackupHeader,
    read: () => AsyncIterable<BackupPart>,
  ) => Promise<void>;
}

export interface RunningFeature {
  /** Run while this peer leads. */
  readonly controllers?: readonly Controller[];
  readonly metrics?: readonly Metric[];
  /** A handler for each entry of `spec`, and for its WebSocket endpoints. */
  readonly routes?: readonly Handler[];
  readonly ports?: Partial<Ports>;
}

export interface PeerHost {
  readonly peer: Peer;
  readonly id: string;
  readonly config: ClusterConfig;
  readonly configFile: string;
  readonly dataDir: string;
  readonly security: ClusterSecurity;
  readonly propose: Propose;
  /** The TLS settings for requests to other peers. */
  readonly securityToPeers: () => Security | undefined;
  /** The text of a secret; undefined if this peer cannot decrypt it. */
  readonly openSecret: (use: SecretUse) => string | undefined;
  /** Serves an API request in this process. Available once the peer runs. */
  readonly serve: Api['plugins']['serve'];
  /** Serves a connection of this cluster's hub. Available once the peer runs. */
  readonly serveLinked: ServeLinked;
  /** The ports of all features. Available once the peer runs. */
  readonly ports: () => Ports;
  /** Registers a step of the shutdown. Steps run in reverse order, also after a failed start. */
  readonly onStop: (close: () => Promise<void>) => void;
  /** Resolves host names without blocking the threads that write the log. */
  readonly lookup: LookupFunction;
  readonly clock: Clock;
  /** A number in `[0, 1)`. */
  readonly random: () => number;
  readonly log: Log;
  /** Returns a function that logs an error with this message. */
  readonly logError: (message: string) => (error: unknown) => void;
}

export interface FeatureHost extends PeerHost, Pick<Dispatcher, 'usage' | 'traffic' | 'tunnels'> {
  /** Agents connect to the leader, so a follower has none. */
  readonly agents: Agents;
  readonly deliver: Deliver;
  /** Parses untrusted manifests, large ones in a worker thread. */
  readonly bodies: Bodies;
  readonly registrar: Pick<Registrar, 'sealSecret'>;
  readonly onEvent: (event: Event['spec']) => void;
}

/** Declares a part that several features use. The first that asks for it creates it, once for each peer. */
export function sharedPart<Part>(create: (host: FeatureHost) => Part): (host: FeatureHost) => Part {
  const parts = new WeakMap<Peer, Part>();
  return (host) => {
    const part = parts.get(host.peer) ?? create(host);
    parts.set(host.peer, part);
    return part;
  };
}
