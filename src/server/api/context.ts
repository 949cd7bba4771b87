// The dependencies of route handlers, and helpers that send their responses.

import type { FastifyReply } from 'fastify';
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { WebSocket } from 'ws';
import type { ChatBody, ChatMessage, FactsBody, PromptRequest } from '../../features/assistant/schema.ts';
import type { Cluster } from '../../features/federation/schema.ts';
import type { PlanBody } from '../../features/git/schema.ts';
import { present } from '../../lib/assert.ts';
import type { Security } from '../../lib/endpoint.ts';
import { OrionError } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import type { CommandResult } from '../../model/command.ts';
import type { Assignment, Channel, OrionObject, Repository } from '../../model/objects.ts';
import type { Role } from '../../model/security/roles.ts';
import type { SecretUse } from '../../model/security/secret-uses.ts';
import type { OpenSecret } from '../../platform/pki/cluster-secret.ts';
import type { AgentDown } from '../../protocol/agent/agent.ts';
import type { LogSource } from '../../protocol/agent/logs.ts';
import type { UsageSource } from '../../protocol/agent/usage.ts';
import type { Archives } from '../../protocol/api/archives.ts';
import type { RepositoryPlan } from '../../protocol/api/deploy.ts';
import type { DryRunPlan, PlannedReplica } from '../../protocol/api/dry-run.ts';
import type { PlannedMove } from '../../protocol/api/rebalance.ts';
import type { VolumeStates } from '../control/volumes/states.ts';
import type { AddressReports } from '../dispatcher/address-reports.ts';
import type { BackupLists } from '../dispatcher/backup-lists.ts';
import type { UpgradeCalls } from '../dispatcher/upgrade-calls.ts';
import type { Applied, ControlPlane } from '../peer/control-plane.ts';
import type { RowChange, View } from '../state/view.ts';
import type { Bodies } from './bodies.ts';
import type { CallerFacts } from './callers.ts';
import type { Clients } from './clients.ts';
import type { LargeWrites } from './large-writes.ts';
import type { Locking } from './resources/locking.ts';
import type { Registrar } from './resources/security.ts';
import { redact, type Viewer, viewerOf } from './resources/visible.ts';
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
  /** Routes read the state through `viewOf`. */
  readonly controlPlane: Omit<ControlPlane, 'view'>;
  /** The state, redacted for the caller of `request`. */
  readonly viewOf: (request: IncomingMessage) => View;
  /** For decisions that need what the caller may not see, such as role checks. Nothing of it goes into a response unredacted. */
  readonly unredactedView: View;
  readonly logs: LogSource;
  readonly usage: UsageSource;
  /** What agents report about volumes. Only the leader has reports. */
  readonly volumes: VolumeStates;
  /** False if the node has no session with this peer. Default: none has. */
  readonly sendToAgent?: (node: string, message: AgentDown) => boolean;
  readonly archives: Archives;
  /** Only on the leader. Default: there are none. */
  readonly backups?: Pick<BackupLists, 'list'>;
  readonly backupTargets?: Pick<BackupLists['targets'], 'replacementOf'>;
  /** Only on the leader. Default: no address is probed. */
  readonly probeAddress?: AddressReports['probe'];
  /** Only on the leader. Default: no agent responds. */
  readonly upgradeCalls?: Pick<UpgradeCalls, 'ask'>;
  /** Only on the leader. Default: none is polled. */
  readonly repositories?: RepositoryPolls;
  readonly repositoryPlanner?: { plan(app: string, body: PlanBody): Promise<RepositoryPlan> };
  readonly log: Log;
  /** Mutual authentication with other peers. Default: none. */
  readonly securityToPeers?: () => Security | undefined;
  /** The text of a secret; undefined if this peer cannot open it. Default: it opens none. */
  readonly openSecret?: (use: SecretUse) => string | undefined;
  /** Sends a test message, and resolves to the reason if that fails. */
  readonly testChannel?: (channel: Channel) => Promise<string | undefined>;
  /** Loads it. Only on the leader. */
  readonly assistant?: () => Promise<Assistant>;
  readonly federation?: Federation;
  readonly bodies: Bodies;
  readonly metrics: MetricSink;
  /** Only on the leader. Default: such requests are forwarded. */
  readonly monitoring?: Monitoring;
  readonly clients: Clients;
  readonly turns: Turns;
  readonly largeWrites: LargeWrites;
  readonly planner: Planner;
  readonly access: CallerFacts;
  readonly registrar: Registrar;
  readonly locking: Locking;
}

export interface Assistant {
  facts(body: FactsBody, viewer: Viewer): Promise<string>;
  prompt(request: PromptRequest, viewer: Viewer): Promise<ChatMessage[]>;
  /** Throws at once if the model is unknown or out of reach. Abort `signal` after the iteration. */
  chat(body: ChatBody, signal: AbortSignal): AsyncIterable<string>;
}

export interface Federation {
  /** Throws NO_LEADER unless this peer leads. */
  memberLinks(): Promise<{
    attach(member: Cluster, link: WebSocket): void;
    openStream(member: Cluster, caller: { readonly name: string; readonly role: Role }): Duplex;
  }>;
  /** The current cluster secret, if this peer has it. */
  secret(): OpenSecret | undefined;
}

export interface Monitoring {
  /** In the text format of Prometheus. */
  clusterMetrics(view: View): string;
  /** Connects to a port of a replica, by its name, until `signal` aborts. */
  openPort(replica: Assignment, port: string, signal: AbortSignal): Promise<Duplex>;
}

/** The polls of followed git repositories. */
export interface RepositoryPolls {
  /** Requests a poll, at a limited rate. */
  wake(name: string): void;
  /** Requests a poll now. `lastPoll` is undefined until it has ended. */
  sync(name: string): void;
  lastPoll(name: string): Repository['status']['poll'];
}

/** What the scheduler would do, a step for each turn. */
export interface Planner {
  /** Were these changes made. */
  readonly dryRun: (changes: readonly RowChange[]) => Generator<void, DryRunPlan>;
  /** Were this node gone: the replicas that run there. `failovers`: the new node of the volumes, by service. */
  readonly loss: (
    node: string,
    failovers: ReadonlyMap<string, string>,
  ) => Generator<void, readonly PlannedReplica[]>;
  /** Until nodes are even. */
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
