// The dependencies of route handlers, and helpers that send their responses.

import type { FastifyReply } from 'fastify';
import type { IncomingMessage } from 'node:http';
import type { WebSocket, WebSocketServer } from 'ws';
import { present } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Security } from '../../lib/endpoint.ts';
import { OrionError } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import type { CommandResult, Origin } from '../../model/command.ts';
import type { OrionObject } from '../../model/objects.ts';
import type { SecretUse } from '../../model/security/secret-uses.ts';
import type { MachineRole, SealedSecret } from '../../model/security/security.ts';
import type { LogSource } from '../../protocol/agent/logs.ts';
import type { TunnelTarget } from '../../protocol/agent/tunnel.ts';
import type { UsageSource } from '../../protocol/agent/usage.ts';
import type { DryRunPlan, PlannedReplica } from '../../protocol/api/dry-run.ts';
import type {
  AgentRenewalBody,
  InviteResponse,
  JoinBody,
  JoinResponse,
  LockBody,
  NewMachine,
  RenewResponse,
  SecurityResponse,
} from '../../protocol/api/machines.ts';
import type { PlannedMove } from '../../protocol/api/rebalance.ts';
import type { MeasuredMemory } from '../control/scheduler/load.ts';
import type { PlanningFacts } from '../control/scheduler/scheduler.ts';
import type { Applied, ControlPlane } from '../peer/control-plane.ts';
import type { Ports } from '../ports.ts';
import type { Sandbox } from '../state/sandbox.ts';
import type { RowChange, View } from '../state/view.ts';
import type { Bodies } from './bodies.ts';
import type { CallerFacts } from './callers.ts';
import type { Clients } from './clients.ts';
import type { SessionCredentials } from './dashboard/credentials.ts';
import type { LargeWrites } from './large-writes.ts';
import { redact, viewerOf } from './resources/visible.ts';
import type { RoleChecks } from './role-checks.ts';
import type { Route } from './spec/route.ts';
import type { Turns } from './turns.ts';

/** Records API requests, and renders the metrics page. */
export interface MetricSink {
  readonly contentType: string;
  text(): Promise<string>;
  onRequest(ended: {
    readonly method: string;
    readonly route: string;
    readonly status: number;
    readonly milliseconds: number;
  }): void;
}

export interface ApiContext {
  /** Routes read the state through the `view` of their call, or `viewOf`. */
  readonly controlPlane: Omit<ControlPlane, 'view'>;
  /** The state, redacted for the caller of `request`. */
  readonly viewOf: (request: IncomingMessage) => View;
  /** For decisions that need what the caller may not see, such as role checks. Nothing of it goes into a response unredacted. */
  readonly unredactedView: View;
  readonly clock: Clock;
  readonly logs: LogSource;
  readonly usage: UsageSource;
  readonly tunnels: TunnelSource;
  /** Accepts the WebSockets of clients that open tunnels. */
  readonly tunnelServer: WebSocketServer;
  /** The entries of all routes. */
  readonly routeTable: readonly Route[];
  /** The routes of the core call these. A feature's routes get what they need from its `start`. */
  readonly ports: Pick<
    Ports,
    | 'archives'
    | 'lastPoll'
    | 'addVolumeReports'
    | 'coversLaterVolumes'
    | 'planVolumeLoss'
    | 'planAppLoss'
    | 'planDataMoves'
  >;
  readonly log: Log;
  /** The TLS settings for requests to other peers; undefined in an insecure cluster. */
  readonly securityToPeers: () => Security | undefined;
  readonly bodies: Bodies;
  readonly metrics: MetricSink;
  readonly clients: Clients;
  readonly roleChecks: RoleChecks;
  readonly turns: Turns;
  readonly largeWrites: LargeWrites;
  readonly planner: Planner;
  readonly access: CallerFacts;
  readonly sessionCredentials: SessionCredentials;
  readonly registrar: Registrar;
  readonly locking: Locking;
}

/** Connects clients with replicas. */
interface TunnelSource {
  /** Without `index`, it finds any replica that is ready. Throws CONFLICT or BUSY. */
  find(service: string, index: number | undefined): TunnelTarget;
  /** The audit records `caller`. */
  open(client: WebSocket, target: TunnelTarget, caller: string): void;
}

/** Admits machines (security/registrar.ts). */
export interface Registrar {
  status(): SecurityResponse;
  invite(role: MachineRole, origin: Origin, isWitness?: boolean): Promise<InviteResponse>;
  join(body: JoinBody, origin: Origin): Promise<JoinResponse>;
  /** Renews the certificate of the machine at the other end of `socket`. */
  renew(
    socket: object,
    addresses: readonly string[],
    origin: Origin,
    agent?: AgentRenewalBody,
  ): Promise<RenewResponse>;
  /** Encrypts a secret for the state. Throws CONFLICT unless the cluster is locked. */
  sealSecret(name: string, secret: Uint8Array): SealedSecret;
  /** Undefined if this peer cannot decrypt it. */
  openSecret(use: SecretUse, encoding?: 'base64'): string | undefined;
  rotate(options: { readonly finish: boolean }, origin: Origin): Promise<SecurityResponse>;
}

/** Locks an insecure cluster (security/locking.ts). */
export interface Locking {
  lock(body: LockBody, origin: Origin): Promise<void>;
  /** Returns the public keys of this peer. */
  offer(nonce: string): NewMachine;
}

/** Plans what the scheduler would do, a step for each turn. */
export interface Planner {
  readonly memory?: MeasuredMemory;
  readonly facts: () => PlanningFacts;
  /** Copies the state. */
  readonly sandbox: () => Generator<void, Sandbox>;
  /** Plans as if these changes were made. */
  readonly dryRun: (changes: readonly RowChange[]) => Generator<void, DryRunPlan>;
  /** Places the replicas of a node as if it were gone. `failovers` has the new node of the volumes, by service. */
  readonly loss: (
    node: string,
    failovers: ReadonlyMap<string, string>,
  ) => Generator<void, readonly PlannedReplica[]>;
  /** Plans moves until the nodes are even. */
  readonly rebalance: () => Generator<void, readonly PlannedMove[]>;
}

export function sendJson(reply: FastifyReply, status: number, value: unknown): FastifyReply {
  return reply
    .code(status)
    .header('content-type', 'application/json; charset=utf-8')
    .send(JSON.stringify(value));
}

/** An object's version as its ETag. */
export const etagOf = (version: string): string => `"${version}"`;

/** Redacts `object` for the caller. `version`: the version for this response, if the object may have changed since. */
export function sendObject(
  reply: FastifyReply,
  status: number,
  object: OrionObject,
  version: string = object.metadata.resourceVersion,
): FastifyReply {
  const shown = present(redact(viewerOf(reply.request.raw), object), 'the role of a route reads its kind');
  reply.header('etag', etagOf(version));
  return sendJson(reply, status, shown);
}

/** Returns the result of an accepted command; throws the error of a rejected one. */
export function accepted(result: CommandResult): Exclude<CommandResult, { kind: 'refused' }> {
  if (result.kind !== 'refused') return result;
  throw new OrionError(result.code, result.message, { issues: result.issues });
}

/** Responds to a write that creates or updates an object. */
export function sendWritten(reply: FastifyReply, applied: Applied): FastifyReply {
  const result = accepted(applied.result);
  if (result.kind !== 'object') throw new Error(`a write of an object answered ${result.kind}`);
  return sendObject(reply, result.created ? 201 : 200, result.object, result.version);
}
