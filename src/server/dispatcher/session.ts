// One agent's connection to the leader, from hello to close.
// Owns: the socket and its messages. Does not own: which sessions are admitted (dispatcher.ts).
// S1. A session belongs to one term: it closes when the peer's control term ends, and nothing is sent under
//     another. While the lease of that term lapses briefly, as on a leader that is busy after a boot, the
//     session waits. It then registers its agent, or sends the complete set.
// S2. Assignments are sent only after the agent's registration is applied: first the complete set, then
//     changes.
// S3. An agent's messages affect only its own node, whatever they contain.
// S4. An agent that breaks the protocol or stops reading loses its session; it reconnects and gets the
//     complete set.
// S5. When an agent's machine shuts down, its replicas are replaced immediately, and the session lasts until
//     they have exited.
// S6. New peer addresses are sent to the agent: those of its welcome may all be gone when it needs the next
//     leader.

import type { WebSocket } from 'ws';
import type { Clock } from '../../lib/clock.ts';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { Log } from '../../lib/log.ts';
import type { Pacer } from '../../lib/pacer.ts';
import { parseTolerant } from '../../model/capabilities.ts';
import type { Event } from '../../model/objects.ts';
import { devicesMatter } from '../../model/scheduling/devices.ts';
import { restrictsNodes } from '../../model/security/node-trust.ts';
import {
  type AgentDown,
  agentProtocolVersion,
  type AgentUp,
  agentUpSchema,
  type Assigned,
  isResponse,
  type SetVersion,
} from '../../protocol/agent/agent.ts';
import type { ControlPlane } from '../peer/control-plane.ts';
import { unusedImages } from '../state/used-images.ts';
import { AgentCalls } from './agent-calls.ts';
import type { AgentHub, AgentSession } from './agents.ts';
import { assignedSet, type AssignedChange } from './assigned.ts';
import { withAttachment } from './attachments.ts';
import { withDependencies } from './dependencies.ts';
import { hooksOfNode, reportHook, type RunMessage, startEvent } from './hooks.ts';
import type { Identities } from './identities.ts';
import { dispatcherLimits } from './limits.ts';
import { LogStreams } from './log-streams.ts';
import { withNetworking } from './network.ts';
import { withPriority } from './priorities.ts';
import { ProxyReports } from './proxy-reports.ts';
import { ReportQueue } from './reports.ts';
import { keptAttempts } from './run-logs.ts';
import type { WithSecrets } from './secrets.ts';
import { signersMessage } from './signers.ts';
import { withSite } from './sites.ts';

type Hello = Extract<AgentUp, { type: 'hello' }>;

const removedReason = 'its node was removed from the cluster';

/** What a session needs from the dispatcher. */
export interface SessionHost {
  readonly controlPlane: ControlPlane;
  readonly clock: Clock;
  readonly log: Log;
  /** Paces work that all agents may request at once. */
  readonly pacer: Pacer;
  /**
   * Assigns the node to this session, unless it has closed meanwhile. Resolves with the reason if that is
   * refused.
   */
  claim(session: Session, agent: AgentIdentity): Promise<string | undefined>;
  readonly withSecrets: WithSecrets;
  readonly identities: Identities;
  readonly agents: AgentHub;
  onLive(session: Session, node: string): void;
  /** Records an event that no change of an object causes. */
  onEvent(event: Event['spec']): void;
  onClosed(session: Session, agent: AgentIdentity | undefined): void;
}

export interface AgentIdentity {
  readonly nodeId: string;
  readonly agentId: string;
}

interface Live {
  readonly kind: 'live';
  readonly agent: AgentIdentity;
  readonly reports: ReportQueue;
  /** The version of the last set or changes sent, on which the next changes build. */
  sentVersion: number;
  sentPeers: readonly string[];
  sentSigners: string | undefined;
  /** Present while changes are held back (S1); cancels the wait. */
  cancelCatchUp: (() => void) | undefined;
}

type State =
  | { readonly kind: 'greeting' }
  | { readonly kind: 'registering'; readonly agent: AgentIdentity; readonly reports: ReportQueue }
  | Live
  | { readonly kind: 'closed' };

export class Session implements AgentSession {
  readonly term: number;
  /** Those that the agent has announced, for the row of its node. */
  readonly capabilities: readonly string[];
  /** The agent's address, without a port. */
  readonly address: string;
  /** The only node that the agent may act for; undefined: any. */
  readonly node: string | undefined;
  /** The agent's build, for display. */
  readonly build: { readonly version?: string; readonly level?: number };
  proxyBuild: string | null | undefined;
  /** Digest of the rows that the agent has for its proxy (src/protocol/agent/network-digest.ts). */
  network: string | undefined;
  readonly logs: LogStreams;
  readonly calls: AgentCalls;
  readonly #host: SessionHost;
  readonly #socket: WebSocket;
  readonly #openedMs: number;
  readonly #proxy: ProxyReports;
  #lastMessageMs: number;
  #state: State = { kind: 'greeting' };
  /** Hook runs whose result is being written. */
  readonly #endingHooks = new Set<string>();
  #isGoodbye = false;
  /** Messages read but not yet handled; reading is paused while there are any. */
  #waiting = 0;

  constructor(
    host: SessionHost,
    socket: WebSocket,
    of: Pick<Session, 'term' | 'capabilities' | 'build' | 'address' | 'node'>,
  ) {
    this.term = of.term;
    this.capabilities = of.capabilities;
    this.logs = new LogStreams((message) => this.send(message));
    this.build = of.build;
    this.address = of.address;
    this.node = of.node;
    this.#host = host;
    this.calls = new AgentCalls(host.clock, (message) => this.send(message));
    this.#proxy = new ProxyReports(this, host);
    this.#socket = socket;
    this.#openedMs = host.clock.monotonicMs();
    this.#lastMessageMs = this.#openedMs;
    socket.on('message', (data: Buffer, isBinary: boolean) => this.#onRead(data, isBinary));
    socket.on('error', (error) => host.pacer.take(() => this.#drop(messageOf(error)))); // after the messages already read
    socket.on('close', () => host.pacer.take(() => this.#closed()));
  }

  get isLive(): boolean {
    return this.#state.kind === 'live';
  }

  /** The agent closed it. */
  get isGoodbye(): boolean {
    return this.#isGoodbye;
  }

  get isClosed(): boolean {
    return this.#state.kind === 'closed';
  }

  /** Whether the agent responds to a ping on this connection within `dispatcherLimits.agentPongMs`. */
  respondsToPing(): Promise<boolean> {
    return new Promise((resolve) => {
      const settle = (isThere: boolean): void => {
        cancel();
        this.#socket.off('pong', onPong);
        this.#socket.off('close', onClose);
        resolve(isThere);
      };
      const onPong = (): void => settle(true);
      const onClose = (): void => settle(false);
      const cancel = this.#host.clock.after(dispatcherLimits.agentPongMs, onClose);
      this.#socket.on('pong', onPong);
      this.#socket.on('close', onClose);
      if (this.#socket.readyState === this.#socket.OPEN) this.#socket.ping();
      else onClose();
    });
  }

  /** Whether the agent has been silent for too long by `nowMs`, or never sent its hello. */
  isOverdue(nowMs: number): boolean {
    if (this.#state.kind === 'greeting') return nowMs - this.#openedMs > dispatcherLimits.agentHelloMs;
    return nowMs - this.#lastMessageMs > limits.nodeDownMs;
  }

  /** Counts the agent's silence from `nowMs`, after the leader itself was paused. */
  resetSilence(nowMs: number): void {
    this.#lastMessageMs = nowMs;
  }

  sendChanges(version: number, changes: readonly AssignedChange[]): void {
    const state = this.#state;
    if (state.kind !== 'live' || version <= state.sentVersion || state.cancelCatchUp !== undefined) return;
    if (this.#host.controlPlane.controlTerm() !== this.term) return this.#catchUpLater(state); // S1
    const previous = state.sentVersion;
    state.sentVersion = version;
    const known = changes.map((change) =>
      change.type === 'put'
        ? { ...change, assignment: this.#forAgent(state.agent, change.assignment) }
        : change,
    );
    this.#sendAssignments({ version, previous, complete: false, changes: known });
  }

  sendHook(message: RunMessage): void {
    const state = this.#state;
    if (state.kind !== 'live' || state.cancelCatchUp !== undefined) return;
    if (this.#host.controlPlane.controlTerm() === this.term) this.send(message);
    else this.#catchUpLater(state); // S1
  }

  sendAfterAssignments(orderFor: (version: SetVersion) => AgentDown): boolean {
    const state = this.#state;
    const { controlPlane } = this.#host;
    if (state.kind !== 'live' || state.cancelCatchUp !== undefined) return false;
    if (controlPlane.controlTerm() !== this.term) return false; // S1
    this.send(orderFor({ epoch: controlPlane.epoch, term: this.term, version: state.sentVersion }));
    return true;
  }

  #catchUpLater(state: Live): void {
    state.cancelCatchUp = this.#host.clock.after(limits.leaderRetryMs, () => {
      state.cancelCatchUp = undefined;
      const { view } = this.#host.controlPlane;
      if (this.#host.controlPlane.controlTerm() !== this.term) return this.#catchUpLater(state);
      state.sentVersion = view.appliedIndex;
      this.#sendSet(state);
    });
  }

  /** Sends the URLs of the peers' APIs if the agent lacks one of them (S6). */
  sendPeers(peers: readonly string[]): void {
    const state = this.#state;
    if (state.kind !== 'live' || peers.every((url) => state.sentPeers.includes(url))) return;
    state.sentPeers = peers;
    this.send({ type: 'peers', peers: [...peers] });
  }

  /** Sends the result of `signersMessage` if it has changed. */
  sendSigners(message: string | undefined): void {
    const state = this.#state;
    if (state.kind !== 'live' || message === undefined || message === state.sentSigners) return;
    state.sentSigners = message;
    this.sendText(message);
  }

  send(message: AgentDown): void {
    this.sendText(JSON.stringify(message));
  }

  /** The text of a message; several sessions may share its bytes. */
  sendText(text: string | Buffer): void {
    if (this.#socket.readyState !== this.#socket.OPEN) return;
    if (this.#socket.bufferedAmount + text.length > limits.agentQueueBytesMax) return this.#drop('too slow'); // S4
    this.#socket.send(text, { binary: false });
  }

  /** False under backpressure. */
  get isWritable(): boolean {
    return this.#socket.bufferedAmount < limits.agentMessageBytesMax;
  }

  /** Sends the agent the leader's address, and closes the session. */
  redirect(): void {
    const { controlPlane, pacer } = this.#host;
    this.#closed();
    pacer.take(() => {
      const leader = controlPlane.leaderApi() ?? null;
      const takeover = controlPlane.gaveWayTo;
      this.send({
        type: 'redirect',
        leader,
        peers: [...controlPlane.peerApis()],
        ...(takeover && { takeover }),
      });
      this.end('another peer leads');
    });
  }

  refuse(reason: string): void {
    this.#host.log({ reason }, 'an agent was refused');
    this.send({ type: 'refused', reason });
    this.end('refused');
  }

  /** Ends the session of a node that was removed. Its agent stops its replicas. */
  expel(): void {
    this.send({ type: 'refused', reason: removedReason, isRemoved: true });
    this.end('its node was removed');
  }

  /** The connection may have been admitted before the node was removed. */
  get #hasLostCredentials(): boolean {
    const { view } = this.#host.controlPlane;
    if (this.node === undefined || !restrictsNodes(view)) return false;
    return view.security.credential('agent', this.node) === undefined;
  }

  end(reason: string): void {
    this.#closed();
    this.#socket.close(1000, reason);
    const cancel = this.#host.clock.after(dispatcherLimits.agentCloseMs, () => this.#socket.terminate());
    this.#socket.once('close', cancel);
  }

  #drop(reason: string): void {
    this.#host.log({ reason, node: this.#agent()?.nodeId }, 'agent session dropped');
    this.#closed();
    this.#socket.terminate();
  }

  #agent(): AgentIdentity | undefined {
    return 'agent' in this.#state ? this.#state.agent : undefined;
  }

  #closed(): void {
    const state = this.#state;
    if (state.kind === 'closed') return;
    this.#state = { kind: 'closed' };
    if (state.kind !== 'greeting') state.reports.stop();
    if (state.kind === 'live') state.cancelCatchUp?.();
    if (this.logs.size > 0) {
      this.logs.endAll(new OrionError('NO_LEADER', 'The node of the replica is not connected any more.'));
    }
    this.calls.close();
    this.#host.onClosed(this, state.kind === 'greeting' ? undefined : state.agent);
  }

  #onRead(data: Buffer, isBinary: boolean): void {
    this.#waiting += 1;
    this.#host.pacer.take(() => {
      this.#waiting -= 1;
      if (this.#waiting === 0 && this.#socket.isPaused) this.#socket.resume();
      this.#onMessage(data, isBinary);
    });
    if (this.#waiting > 0) this.#socket.pause();
  }

  #onMessage(data: Buffer, isBinary: boolean): void {
    if (this.#state.kind === 'closed') return;
    const message = isBinary ? undefined : parseUp(data);
    if (message === undefined) return this.#drop('invalid message'); // S4
    if (message === 'unknown') return; // of a later version
    if (
      message.type === 'status' &&
      data.length - (message.output?.length ?? 0) > dispatcherLimits.agentStatusBytesMax
    ) {
      return this.#drop('a report is too large for a command');
    }
    this.#lastMessageMs = this.#host.clock.monotonicMs();
    this.#handle(message);
  }

  #handle(message: AgentUp): void {
    const state = this.#state;
    if (message.type === 'hello') {
      if (state.kind === 'greeting') void this.#claimNode(message);
      else this.#drop('a second hello');
      return;
    }
    if (state.kind === 'greeting' || state.kind === 'closed') return this.#drop('a message before hello');
    if (isResponse(message)) return this.calls.onResponse(message);
    switch (message.type) {
      case 'status':
        return state.reports.add(message);
      case 'logs.chunk':
        if (!this.logs.onChunk(message)) this.#drop('more log lines than it had credit for');
        return;
      case 'hook.end':
        if (state.kind === 'live') this.#onHookEnd(state.agent, message);
        return;
      case 'proxy':
        this.proxyBuild = message.build;
        if (state.kind === 'live')
          this.#proxy.onReport(state.agent.nodeId, message.proxy, message.engineNetworks);
        return;
      case 'devices':
        if (state.kind === 'live') this.#onDevices(state.agent, message.devices);
        return;
      case 'images.ask':
        return this.#onImages(message);
      case 'goodbye':
        this.#isGoodbye = true;
        return this.end('goodbye');
      case 'shutdown':
        if (state.kind === 'live') void this.#evictNode(state.agent);
        return;
      default:
        if (state.kind === 'live') this.#host.agents.dispatch(state.agent.nodeId, message, this);
    }
  }

  /** The agent registers again after a redirect. */
  #onDevices({ nodeId }: AgentIdentity, devices: readonly string[]): void {
    const { view } = this.#host.controlPlane;
    const node = view.nodes.get(nodeId);
    const programs = [...view.services.values(), ...view.table('job').values()];
    if (node !== undefined && devicesMatter(programs, node, devices)) this.redirect();
  }

  #onImages({ images }: Extract<AgentUp, { type: 'images.ask' }>): void {
    const { controlPlane } = this.#host;
    if (!this.isLive || controlPlane.controlTerm() !== this.term) return; // S1
    const ids = unusedImages(controlPlane.view, images);
    if (ids.length > 0) this.send({ type: 'images.unused', ids });
  }

  #onHookEnd({ nodeId: node }: AgentIdentity, message: Extract<AgentUp, { type: 'hook.end' }>): void {
    const { service, run, end } = message;
    if (run !== undefined) {
      if (this.#endingHooks.has(run)) return; // The agent repeats it until it is in the state.
      this.#endingHooks.add(run);
      const reported = reportHook(this, { node, service, run, end }, this.#host);
      return void reported.finally(() => this.#endingHooks.delete(run));
    }
    const event = startEvent(node, message, this.#host.controlPlane.view);
    if (event !== undefined) this.#host.onEvent(event);
  }

  /** Checks who the agent is, and takes the node from its earlier session. */
  async #claimNode(hello: Hello): Promise<void> {
    if (hello.protocol !== agentProtocolVersion) {
      return this.refuse(`protocol ${hello.protocol} is not supported: use ${agentProtocolVersion}`);
    }
    if (this.node !== undefined && this.node !== hello.nodeId) {
      const hint = 'start it with that --node-id, or let this machine join again';
      return this.refuse(
        `its certificate is that of node "${this.node}", but it claims to be "${hello.nodeId}": ${hint}`,
      );
    }
    if (this.#hasLostCredentials) return this.refuse(removedReason);
    this.network = hello.network;
    const agent = { nodeId: hello.nodeId, agentId: hello.agentId };
    const reports = this.#reportQueue(agent.nodeId);
    this.#state = { kind: 'registering', agent, reports };
    const refusal = await this.#host.claim(this, agent);
    if (this.isClosed) return;
    if (refusal !== undefined) return this.refuse(refusal);
    this.#withLease(() => void this.#register(hello, agent, reports));
  }

  /** Runs `step` as soon as the peer has the lease of this term, unless the session ends first (S1). */
  #withLease(step: () => void): void {
    const { controlPlane, clock } = this.#host;
    if (this.isClosed) return;
    if (controlPlane.controlTerm() === this.term) step();
    else clock.after(limits.leaderRetryMs, () => this.#withLease(step));
  }

  /** Writes the node into the state, and then welcomes or refuses the agent. */
  async #register(hello: Hello, agent: AgentIdentity, reports: ReportQueue): Promise<void> {
    try {
      const { nodeId: node, address, labels, capacity, runtimes, facts } = hello;
      const { result } = await this.#host.controlPlane.proposeAsLeader(this.term, {
        kind: 'node.register',
        fence: { term: this.term },
        node,
        address,
        labels,
        capacity,
        runtimes,
        capabilities: this.capabilities,
        ...(facts !== undefined && { facts }),
        running: hello.running.map(({ assignmentId }) => assignmentId),
      });
      const respond = (): void => {
        if (result.kind === 'refused') this.refuse(result.message);
        else if (this.#hasLostCredentials) this.refuse(removedReason);
        // L4 of control/liveness.ts
        else if (this.#host.controlPlane.view.nodes.get(node)?.status.state === 'down') this.redirect();
        else this.#welcome(agent, reports);
      };
      this.#host.pacer.take(() => this.#withLease(respond));
    } catch (error) {
      this.#host.log({ node: agent.nodeId, error: messageOf(error) }, 'a node could not be registered');
      this.redirect();
    }
  }

  /** Has the replicas of a machine that shuts down replaced at once (S5). */
  async #evictNode({ nodeId: node }: AgentIdentity): Promise<void> {
    const { controlPlane, log } = this.#host;
    try {
      const fence = { term: this.term };
      await controlPlane.proposeAsLeader(this.term, {
        kind: 'node.evict',
        fence,
        node,
        cause: 'shutdown',
      });
      this.send({ type: 'shutdown' });
    } catch (error) {
      log(
        { node, error: messageOf(error) },
        'failed to replace the replicas of a node that is shutting down',
      );
      if (!this.isClosed) this.redirect();
    }
  }

  #welcome(agent: AgentIdentity, reports: ReportQueue): void {
    const { controlPlane } = this.#host;
    const { view, epoch } = controlPlane;
    const peers = [...controlPlane.peerApis()];
    const takeover = view.security.takeover?.own;
    const state: Live = {
      kind: 'live',
      agent,
      reports,
      sentVersion: view.appliedIndex,
      sentPeers: peers,
      sentSigners: undefined,
      cancelCatchUp: undefined,
    };
    this.#state = state;
    this.send({
      type: 'welcome',
      protocol: agentProtocolVersion,
      clusterId: view.clusterId,
      heartbeatMs: limits.agentHeartbeatMs,
      peers,
      ...(epoch > 0 && { epoch }),
      ...(takeover && { takeover }),
    });
    for (const listener of this.#host.agents.sessionListeners) listener.onStart?.(agent.nodeId, this);
    this.#sendSet(state); // S2
    this.sendSigners(signersMessage(controlPlane)); // An agent that refuses the set as outdated never reads it.
    this.#host.onLive(this, agent.nodeId);
    reports.start();
  }

  #sendSet({ agent, sentVersion: version }: Live): void {
    const { view } = this.#host.controlPlane;
    const rows = view.assignmentsOfNode(agent.nodeId);
    const set = assignedSet(rows).map((one) => this.#forAgent(agent, one));
    this.#sendAssignments({ version, previous: 0, complete: true, set });
    this.send({ type: 'logs.keep', assignmentIds: keptAttempts(view, agent.nodeId) });
    for (const message of hooksOfNode(agent.nodeId, view)) this.send(message);
  }

  #forAgent(agent: AgentIdentity, assigned: Assigned): Assigned {
    const { view } = this.#host.controlPlane;
    return [withNetworking, withAttachment, withSite, withDependencies, withPriority].reduce(
      (one, add) => add(one, view),
      this.#host.identities.add(this.#host.withSecrets(agent.nodeId, assigned), view),
    );
  }

  #sendAssignments(
    content:
      | { version: number; previous: 0; complete: true; set: Assigned[] }
      | { version: number; previous: number; complete: false; changes: AssignedChange[] },
  ): void {
    const { controlPlane } = this.#host;
    this.send({
      type: 'assignments',
      clusterId: controlPlane.view.clusterId,
      epoch: controlPlane.epoch,
      term: this.term,
      ...content,
    });
  }

  #reportQueue(node: string): ReportQueue {
    const { controlPlane, clock, log } = this.#host;
    return new ReportQueue({
      node,
      view: controlPlane.view,
      clock,
      log,
      propose: async (reports) => {
        const fence = { term: this.term };
        const body = { kind: 'assignment.report' as const, fence, node, reports };
        return (await controlPlane.proposeAsLeader(this.term, body)).result;
      },
    });
  }
}

function parseUp(data: Buffer): AgentUp | 'unknown' | undefined {
  try {
    return parseTolerant(agentUpSchema, JSON.parse(data.toString()));
  } catch {
    return undefined; // no JSON
  }
}
