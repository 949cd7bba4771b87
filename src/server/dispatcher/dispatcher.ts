// The dispatcher: admits agents, maps sessions to nodes, and sends each agent its part of the state.
// Owns: the sessions. It runs only while this peer may control; otherwise agents are redirected.
// G1. A node has at most one session, and a second agent is refused. That includes one with the same identity
//     while the older session still responds: the agent's directory was copied, and alternating would start
//     each replica twice. An agent that restarted or reconnected no longer responds on its old connection,
//     and is accepted.
// G2. When the control term changes, all sessions of the old term are closed first.
// G3. Connections beyond `agentSessionsMax` are refused.
// G4. A node that is declared down or unreachable has no session: its agent registers again, and reports what it still runs.
// G5. An agent from before the previous release is refused. It keeps its replicas running.
// G6. Bursts of connections, messages and disconnections are handled a few at a time (lib/pacer.ts), so that
//     Raft heartbeats never wait for all of them. The backlog is bounded by the connections and the data read
//     from each.
// G7. A node that is removed loses its session with the entry that removes it.
// G8. In a secure cluster, an agent acts only for the node of its certificate. A relayed agent (relay.ts) was
//     authenticated by the relaying peer, whose claim about the node is trusted.

import type { LookupFunction } from 'node:net';
import { WebSocketServer, type WebSocket } from 'ws';
import type { Clock } from '../../lib/clock.ts';
import { OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { Log } from '../../lib/log.ts';
import { Pacer } from '../../lib/pacer.ts';
import {
  announcedCapabilities,
  capabilitiesHeader,
  isTooOld,
  parseBuild,
  parseCapabilities,
  relayedForHeader,
  relayedNodeHeader,
  relayHeader,
  tunnelHeader,
} from '../../model/capabilities.ts';
import { oldestRelease } from '../../model/level.ts';
import type { Event, Node, Resources } from '../../model/objects.ts';
import { isUnreachable } from '../../model/services/early-failover.ts';
import { version } from '../../model/version.ts';
import { noSecurity, type PortSecurity, securityToPeers } from '../../platform/pki/tls-listener.ts';
import { verdictOf } from '../../platform/pki/tls.ts';
import type { LogRequest, LogSink, LogSource } from '../../protocol/agent/logs.ts';
import type { NodeStats } from '../../protocol/api/watch.ts';
import type { ControlPlane } from '../peer/control-plane.ts';
import type { RowChange } from '../state/view.ts';
import { AgentHub } from './agents.ts';
import { changesByNode } from './assigned.ts';
import { reattachedBy } from './attachments.ts';
import { reorderedBy } from './dependencies.ts';
import { type AgentLocking, AgentEnrolment } from './enrolment.ts';
import { newHooks } from './hooks.ts';
import { Identities } from './identities.ts';
import { dispatcherLimits } from './limits.ts';
import { NetworkFeed } from './network-feed.ts';
import { NetworkSecrets } from './network-secrets.ts';
import type { GatewayRow } from './network.ts';
import { reprioritizedBy } from './priorities.ts';
import { Relay, type Upgrade } from './relay.ts';
import { removedAttempts } from './run-logs.ts';
import { type Deliver, secretDelivery, type WithSecrets } from './secrets.ts';
import { ServiceLogs } from './service-logs.ts';
import { Session, type AgentIdentity, type SessionHost } from './session.ts';
import { signersMessage } from './signers.ts';
import { SiteLevel } from './sites.ts';
import { FleetTraffic } from './traffic.ts';
import { Tunnels } from './tunnels.ts';
import { FleetUsage } from './usage.ts';

export interface DispatcherOptions {
  readonly controlPlane: ControlPlane;
  /** Tracks the liveness of nodes, from their sessions and heartbeats. */
  readonly liveness: {
    sessionOpened(node: string): void;
    /** `isGoodbye`: the agent closed it. */
    sessionClosed(node: string, isGoodbye: boolean): void;
    heartbeat(node: string): void;
  };
  /** Called with events that no change of an object causes. */
  readonly onEvent: (event: Event['spec']) => void;
  /** Finds the addresses of peers. */
  readonly lookup: LookupFunction;
  /** Default: plain text. */
  readonly security?: PortSecurity;
  /** Issues credentials to agents while the cluster is being locked. Default: none are issued. */
  readonly locking?: AgentLocking;
  /** Default: agents get no secrets. */
  readonly deliver?: Deliver;
  /** Default: there are no such rows. */
  readonly gatewayRow?: GatewayRow;
  readonly clock: Clock;
  readonly log: Log;
}

const tooOldReason = (theirs = 'before 0.3.0'): string =>
  `this agent runs orion ${theirs}, and the leader, with ${version}, needs ${oldestRelease} or later: upgrade this machine`;

export class Dispatcher implements LogSource, SessionHost {
  readonly controlPlane: ControlPlane;
  readonly clock: Clock;
  readonly log: Log;
  readonly onEvent: SessionHost['onEvent'];
  readonly withSecrets: WithSecrets;
  readonly identities = new Identities();
  readonly #siteLevel = new SiteLevel();
  readonly pacer: Pacer;
  /** Resource usage of replicas and nodes. */
  readonly usage: FleetUsage;
  /** Traffic through the proxies of nodes. */
  readonly traffic: FleetTraffic;
  readonly tunnels: Tunnels;
  readonly agents = new AgentHub((node) => this.#liveSession(node));
  readonly #options: DispatcherOptions;
  readonly #server = new WebSocketServer({
    noServer: true,
    maxPayload: limits.agentMessageBytesMax,
    perMessageDeflate: false,
  });
  readonly #relay: Relay;
  readonly #security: PortSecurity;
  readonly #sessions = new Set<Session>();
  /** By node with a session. */
  readonly #used = new Map<string, NodeStats>();
  readonly #byNode = new Map<string, { readonly session: Session; readonly agentId: string }>();
  readonly #logs: ServiceLogs;
  readonly #enrolment: AgentEnrolment | undefined;
  /** The feeds for proxies. */
  readonly #network: readonly [NetworkFeed, ...NetworkSecrets[]];
  readonly #unsubscribe: (() => void)[];
  #term: number | undefined;
  #sweptMs: number;
  #cancelSweep: () => void = () => {};

  constructor(options: DispatcherOptions) {
    const { controlPlane, clock, log, deliver, locking } = options;
    const { view } = controlPlane;
    const { agents } = this;
    const nowMs = (): number => clock.monotonicMs();
    this.#options = options;
    this.controlPlane = controlPlane;
    this.clock = clock;
    this.log = log;
    this.onEvent = options.onEvent;
    this.pacer = new Pacer(clock, dispatcherLimits.agentTurnMs);
    this.withSecrets = deliver === undefined ? (_node, assigned) => assigned : secretDelivery(deliver);
    this.#network = [
      new NetworkFeed({ ...options, pacer: this.pacer }),
      ...(deliver === undefined ? [] : [new NetworkSecrets({ ...options, pacer: this.pacer, deliver })]),
    ];
    this.#security = options.security ?? noSecurity;
    this.#relay = new Relay({ lookup: options.lookup, security: () => securityToPeers(this.#security) });
    this.#logs = new ServiceLogs({
      view,
      streamsOf: (node) => this.#liveSession(node)?.logs,
      clock,
      openStreams: () => [...this.#sessions].reduce((sum, session) => sum + session.logs.size, 0),
    });
    const sessions = () => [...this.#byNode].map(([node, { session }]) => ({ node, session }));
    this.#enrolment = locking && new AgentEnrolment({ locking, sessions, nowMs, log });
    this.usage = new FleetUsage({ view, nodes: () => this.#used, agents, wallMs: () => clock.wallMs() });
    this.traffic = new FleetTraffic({ view, nowMs });
    this.tunnels = new Tunnels({ ...options, view, agents });
    agents.onReport('heartbeat', (node, { metrics }) => this.#onHeartbeat(node, metrics));
    agents.onReport('usage', (node, report) => this.usage.onReport(node, report));
    agents.onReport('traffic', (node, { traffic }) => this.traffic.onReport(node, traffic));
    agents.onReport(
      'credentials.offer',
      (node, { machine }, session) => void this.#enrolment?.onOffer(session, node, machine),
    );
    this.#server.on('headers', (headers) => headers.push(`${capabilitiesHeader}: ${announcedCapabilities}`));
    this.#sweptMs = nowMs();
    this.#unsubscribe = [
      controlPlane.onControlTerm((term) => this.#onTerm(term)),
      controlPlane.onChanges((index, changes) => this.#onChanges(index, changes)),
    ];
    controlPlane.offerNodeStats(() => Object.fromEntries(this.#used));
    this.#sweepLater();
  }

  /** Agents that are connected. */
  get sessions(): number {
    return this.#sessions.size;
  }

  /** For a request whose Host and Origin were validated. Throws UNAUTHENTICATED. */
  readonly upgrade: Upgrade = (request, socket, head) => {
    const node = authenticateNode(request, this.#security.isConverting());
    const leader = this.controlPlane.controlTerm() === undefined ? this.controlPlane.leaderApi() : undefined;
    const isRelayed = request.headers[relayHeader] !== undefined && !this.#relay.isFull;
    const take = (): void => this.#upgrade([request, socket, head], node);
    if (leader === undefined || !isRelayed) take();
    else this.#relay.open(leader, { agent: [request, socket, head], node, refuse: take });
  };

  /** For an agent that opens a tunnel. Throws UNAUTHENTICATED or NOT_FOUND. */
  readonly upgradeTunnel: Upgrade = (request, socket, head) => {
    const node = authenticateNode(request, this.#security.isConverting());
    const leader = this.controlPlane.controlTerm() === undefined ? this.controlPlane.leaderApi() : undefined;
    if (leader === undefined || request.headers[relayHeader] === undefined || this.#relay.isFull) {
      return this.tunnels.accept(String(request.headers[tunnelHeader]), node, [request, socket, head]);
    }
    this.#relay.open(leader, { agent: [request, socket, head], node, refuse: () => socket.destroy() });
  };

  #upgrade([request, socket, head]: Parameters<Upgrade>, node: string | undefined): void {
    const { headers } = request;
    const agent = {
      capabilities: parseCapabilities(headers[capabilitiesHeader]),
      build: parseBuild(headers),
      address: addressOf(request),
      node,
    };
    const onError = (): void => void socket.destroy();
    socket.on('error', onError); // It has no other listener while it waits.
    this.pacer.take(() => {
      socket.off('error', onError);
      if (socket.destroyed) return;
      this.#server.handleUpgrade(request, socket, head, (webSocket) => this.accept(webSocket, agent));
    });
  }

  /** Starts a session on an open connection. `agent`: the facts taken from the connection. */
  accept(socket: WebSocket, agent: Pick<Session, 'capabilities' | 'build' | 'address' | 'node'>): void {
    const session = new Session(this, socket, { ...agent, term: this.#term ?? 0 });
    if (this.#term === undefined) return session.redirect();
    if (isTooOld(agent.capabilities)) return session.refuse(tooOldReason(agent.build.version)); // G5
    if (this.#sessions.size >= dispatcherLimits.agentSessionsMax) return session.refuse('too many agents'); // G3
    this.#sessions.add(session);
  }

  open(request: LogRequest, sink: LogSink): () => void {
    if (this.#term === undefined)
      throw new OrionError('NO_LEADER', 'Agents connect to the leader: send the request there.');
    return this.#logs.open(request, sink);
  }

  async close(): Promise<void> {
    for (const end of this.#unsubscribe) end();
    this.#cancelSweep();
    this.#onTerm(undefined);
    await this.pacer.done();
    this.#relay.close();
    this.tunnels.close();
    this.#server.close();
  }

  // ── Calls from sessions ────────────────────────────────────────────────────────────────────────────────

  async claim(session: Session, { nodeId, agentId }: AgentIdentity): Promise<string | undefined> {
    for (;;) {
      const holder = this.#byNode.get(nodeId);
      if (holder === undefined) break;
      if (holder.agentId !== agentId) {
        return `node "${nodeId}" is held by another agent, at ${holder.session.address}: give this one a --node-id of its own`;
      }
      if (await holder.session.respondsToPing()) return this.#refuseCopy(nodeId, holder.session, session); // G1
      holder.session.end('a newer session of the same agent');
    }
    if (!session.isClosed) this.#byNode.set(nodeId, { session, agentId });
    return undefined;
  }

  #refuseCopy(node: string, holder: Session, { address }: Session): string {
    const row = this.controlPlane.view.nodes.get(node);
    if (row !== undefined) {
      const { name, uid } = row.metadata;
      this.onEvent({
        regarding: { kind: 'Node', name, uid },
        type: 'Warning',
        reason: 'AgentCopied',
        message: `two agents have its identity: the one at ${holder.address} is connected, the one at ${address} was refused`,
        source: 'agent',
      });
    }
    return (
      `the agent at ${holder.address} has the same identity as this one at ${address}, and is connected as node "${node}". ` +
      "One of them runs on a copy of the other's data directory: stop it, and start it with an empty --data-dir and a --node-id of its own"
    );
  }

  onLive(session: Session, node: string): void {
    this.#options.liveness.sessionOpened(node);
    for (const part of this.#network) part.begin(session, node);
    this.log({ node }, 'agent connected');
    this.#logs.refresh();
  }

  #onHeartbeat(node: string, used: Resources): void {
    this.#options.liveness.heartbeat(node);
    const { build, proxyBuild } = this.#byNode.get(node)?.session ?? {};
    this.#used.set(node, {
      ...used,
      ...build,
      ...(proxyBuild !== undefined && { proxy: proxyBuild }),
      atMs: Math.floor(this.clock.wallMs()),
    });
  }

  onClosed(session: Session, agent: AgentIdentity | undefined): void {
    this.#sessions.delete(session);
    for (const part of this.#network) part.end(session);
    if (agent === undefined || this.#byNode.get(agent.nodeId)?.session !== session) return;
    this.#byNode.delete(agent.nodeId);
    this.#used.delete(agent.nodeId);
    this.usage.forget(agent.nodeId);
    this.traffic.forget(agent.nodeId);
    for (const listener of this.agents.sessionListeners) listener.onEnd?.(agent.nodeId);
    this.tunnels.endNode(agent.nodeId);
    this.#options.liveness.sessionClosed(agent.nodeId, session.isGoodbye);
    this.log({ node: agent.nodeId }, 'agent disconnected');
  }

  // ── Events of the control plane ────────────────────────────────────────────────────────────────────────

  #onTerm(term: number | undefined): void {
    if (term === this.#term) return;
    this.#term = term;
    // First, so that no reader mistakes the end of the sessions for the end of the logs.
    this.#logs.endAll(new OrionError('NO_LEADER', 'This peer is no longer the leader.'));
    this.tunnels.endAll('The leader of the cluster has changed.');
    for (const session of this.#sessions) session.redirect(); // G2
    for (const part of this.#network) part.reset();
    this.traffic.reset();
    this.identities.reset();
    for (const listener of this.agents.sessionListeners) listener.onTerm?.(term);
  }

  #onChanges(index: number, changes: readonly RowChange[]): void {
    for (const part of this.#network) part.onChanges(changes);
    for (const { before, after } of changes) {
      if (before?.kind === 'Node' && isExpelled(before, after))
        this.#byNode.get(before.metadata.name)?.session.expel(); // G7
      if (after?.kind !== 'Node') continue;
      // G4, before the agent is sent what it lost.
      const { name } = after.metadata;
      if (after.status.state === 'down') this.#liveSession(name)?.end('its node was given up');
      else if (isUnreachable(after)) this.#byNode.get(name)?.session.end('its node was unreachable');
    }
    for (const listener of this.agents.sessionListeners) listener.onChanges?.(changes);
    const { view } = this.controlPlane;
    const hasRisen = this.#siteLevel.hasRisen(view);
    // A node registers again, because its row had no place for its LANs.
    for (const { session } of hasRisen ? this.#byNode.values() : []) session.redirect();
    if (this.#sessions.size === 0) return this.identities.reset();
    const resent = [reorderedBy, reprioritizedBy, reattachedBy].flatMap((find) => find(changes, view));
    for (const [node, assigned] of changesByNode(changes, [
      ...resent,
      ...this.identities.changedBy(changes, view),
    ])) {
      this.#byNode.get(node)?.session.sendChanges(index, assigned);
    }
    for (const [node, assignmentIds] of removedAttempts(changes))
      this.agents.send(node, { type: 'logs.remove', assignmentIds });
    for (const { node, message } of newHooks(changes)) this.#byNode.get(node)?.session.sendHook(message);
    this.#logs.refresh();
  }

  #liveSession(node: string): Session | undefined {
    const session = this.#byNode.get(node)?.session;
    return session?.isLive === true ? session : undefined;
  }

  // ── Silence ────────────────────────────────────────────────────────────────────────────────────────────

  #sweepLater(): void {
    const sweep = (): void => {
      this.#sweep(this.clock.monotonicMs());
      this.#sweepLater();
    };
    this.#cancelSweep = this.clock.after(limits.agentHeartbeatMs, sweep, 'periodic');
  }

  #sweep(nowMs: number): void {
    const slept = nowMs - this.#sweptMs > limits.nodeUnknownMs;
    this.#sweptMs = nowMs;
    if (slept) for (const listener of this.agents.sessionListeners) listener.onPause?.();
    const peers = this.controlPlane.peerApis();
    const signers = signersMessage(this.controlPlane);
    for (const session of this.#sessions) {
      if (slept) session.resetSilence(nowMs);
      else if (session.isOverdue(nowMs)) session.end('silent for too long');
      else session.sendPeers(peers);
      session.sendSigners(signers);
    }
    this.#enrolment?.look();
    this.#network[0].poll();
  }
}

const isExpelled = ({ status }: Node, after: RowChange['after']): boolean =>
  status.state !== 'down' &&
  status.removing !== true &&
  (after?.kind !== 'Node' || after.status.removing === true);

/**
 * Returns the node that a connection may act for (G8), or undefined for any: plain text proves nothing. Throws
 * UNAUTHENTICATED. `isConverting`: agents may still use plain text to the relaying peer.
 */
function authenticateNode(
  { socket, headers }: Parameters<Upgrade>[0],
  isConverting: boolean,
): string | undefined {
  if (!('encrypted' in socket)) return undefined;
  const verdict = verdictOf(socket);
  if (verdict?.kind === 'trusted') {
    const { role, name } = verdict.identity;
    if (role === 'agent') return name;
    if (role !== 'peer')
      throw new OrionError('UNAUTHENTICATED', 'The certificate of a proxy opens no session.');
    const node = headers[relayedNodeHeader];
    if (typeof node === 'string') return node;
    if (isConverting) return undefined;
  }
  const reason = verdict?.kind === 'refused' ? verdict.reason : 'it presented none';
  throw new OrionError('UNAUTHENTICATED', `An agent needs the certificate of its node: ${reason}.`);
}

/** The agent's address, for messages. */
function addressOf({ headers, socket }: Parameters<Upgrade>[0]): string {
  const relayedFor = headers[relayedForHeader];
  const address = (typeof relayedFor === 'string' && relayedFor) || socket.remoteAddress;
  return address?.replace(/^::ffff:/, '') ?? 'an unknown address';
}
