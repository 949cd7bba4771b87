// What a feature declares in its feature.ts, and the parts of a peer that it gets. features.ts lists the declarations.

import type { FastifyInstance } from 'fastify';
import type { LookupFunction } from 'node:net';
import type { Clock } from '../lib/clock.ts';
import type { Security } from '../lib/endpoint.ts';
import type { Log } from '../lib/log.ts';
import type { Event } from '../model/objects.ts';
import type { SecretUse } from '../model/security/secret-uses.ts';
import type { ClusterConfig } from '../platform/config/cluster.ts';
import type { Archives } from '../protocol/api/archives.ts';
import type { BackupHeader, BackupPart } from '../protocol/backup.ts';
import type { Api } from './api/api.ts';
import type { ApiContext, RepositoryPolls } from './api/context.ts';
import type { Route } from './api/spec/route.ts';
import type { GuardedUpgrade } from './api/upgrades.ts';
import type { Controller } from './control/leader-loop.ts';
import type { Dispatcher } from './dispatcher/dispatcher.ts';
import type { Peer } from './peer/peer.ts';
import type { ClusterSecurity } from './security/cluster-security.ts';
import type { Metric } from './telemetry/registry.ts';

export interface Feature {
  readonly routes?: {
    /** The OpenAPI entry and the role of each route. Reads and watches of a kind need none. */
    readonly spec: readonly Route[];
    readonly serve: (app: FastifyInstance, context: ApiContext, clock: Clock) => void;
    /** Its WebSocket endpoints, by path. */
    readonly upgrades?: (context: ApiContext) => Readonly<Record<string, GuardedUpgrade>>;
  };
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
  /** Implementations of ports that the server calls. The server does not compile if one is missing. */
  readonly ports?: object;
}

export interface PeerHost {
  readonly peer: Peer;
  readonly id: string;
  readonly config: ClusterConfig;
  readonly configFile: string;
  readonly dataDir: string;
  readonly security: ClusterSecurity;
  /** The TLS settings for requests to other peers. */
  readonly securityToPeers: () => Security | undefined;
  /** The text of a secret; undefined if this peer cannot decrypt it. */
  readonly openSecret: (use: SecretUse) => string | undefined;
  /** Serves an API request in this process. Available once the peer runs. */
  readonly serve: Api['plugins']['serve'];
  /** Serves a connection of this cluster's hub. Available once the peer runs. */
  readonly serveLinked: Api['serveLinked'];
  /** Registers a step of the shutdown. Steps run in reverse order, also after a failed start. */
  readonly onStop: (close: () => Promise<void>) => void;
  /** Resolves host names without blocking the threads that write the log. */
  readonly lookup: LookupFunction;
  readonly clock: Clock;
  /** A number in `[0, 1)`. */
  readonly random: () => number;
  readonly log: Log;
}

export interface FeatureHost extends PeerHost {
  readonly dispatcher: Dispatcher;
  /** Parses untrusted manifests, large ones in a worker thread. */
  readonly bodies: ApiContext['bodies'];
  readonly registrar: Pick<ApiContext['registrar'], 'sealSecret'>;
  /** Available once the peer runs. */
  readonly archives: () => Archives;
  /** Available once the peer runs. */
  readonly repositories: () => RepositoryPolls;
  readonly onEvent: (event: Event['spec']) => void;
}
