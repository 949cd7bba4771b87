// The agent's session with the leader: connects, sends the hello, and reconnects when the leader is lost.
//
// E1. There is one connection at a time. Events from earlier connections are ignored.
// E2. Every message is validated against its schema. An invalid one closes the connection.
// E3. A leader that is silent for `agentSilenceMs` counts as lost, even if its socket is open. The count restarts if the agent itself
//     was paused.
// E4. Nothing is queued here. Senders repeat unsent messages on the next connection.
// E5. A repeated failure is logged only occasionally, so an agent that is refused for days does not fill its disk.
// E6. A session renews the lease only from the complete set that answers its hello. Until then, the replicas may have successors elsewhere.

import type { LookupFunction } from 'node:net';
import type { RawData, WebSocket } from 'ws';
import { assert } from '../../src/lib/assert.ts';
import type { Security } from '../../src/lib/endpoint.ts';
import { messageOf } from '../../src/lib/errors.ts';
import type { StreamResponse } from '../../src/lib/http.ts';
import { limits } from '../../src/lib/limits.ts';
import type { Log } from '../../src/lib/log.ts';
import {
  announcedCapabilities,
  buildHeaders,
  capabilitiesHeader,
  isTooOld,
  parseCapabilities,
  parseTolerant,
  relayHeader,
} from '../../src/model/capabilities.ts';
import { oldestRelease, supportedLevel } from '../../src/model/level.ts';
import type { SignedTakeover } from '../../src/model/takeover.ts';
import { version } from '../../src/model/version.ts';
import { buildOf } from '../../src/platform/build.ts';
import { openWebSocket } from '../../src/platform/net/peer-sockets.ts';
import { type AgentDown, agentDownSchema, type AgentUp } from '../../src/protocol/agent/agent.ts';
import { problemSchema } from '../../src/protocol/api/problem-schema.ts';
import { agentLimits } from '../limits.ts';
import { bootSeconds } from '../replicas/lease.ts';
import { MessageHandlers } from './handlers.ts';
import { LeaderSearch } from './leader-search.ts';
import { OwnEnd } from './own-end.ts';
import type { PeerBook } from './peers.ts';

/** Interval before a session that ends for the same reason is logged again. */
const logAgainMs = 60_000;

type MessageOf<Type> = Extract<AgentDown, { type: Type }>;

export interface SessionOptions {
  readonly peers: PeerBook;
  /** Resolves peer names without the thread pool, which file I/O needs. */
  readonly lookup: LookupFunction;
  /** Credentials for mutual TLS, if the agent has any. */
  readonly security: () => Security | undefined;
  /** `localAddress`: of this end of the connection. */
  readonly hello: (localAddress: string | undefined) => AgentUp;
  readonly heartbeat: () => AgentUp;
  /** The session is open. Returns a reason to refuse this leader, if any. */
  readonly onWelcome: (welcome: MessageOf<'welcome'>) => string | undefined;
  /** A peer has given way to this takeover. */
  readonly onTakeover: (signed: SignedTakeover) => void;
  /** The leader has received the message sent at this time, in seconds since boot. */
  readonly onAcknowledged: (sentSeconds: number) => void;
  readonly onClosed: () => void;
  /** A peer did not accept the agent's certificate. */
  readonly onUnauthenticated: () => void;
  /** The leader has ended the session because the node was removed. */
  readonly onRemoved: () => void;
  readonly log: Log;
}

type State =
  | { readonly kind: 'waiting'; readonly timer: NodeJS.Timeout }
  | { readonly kind: 'opening'; readonly socket: WebSocket; readonly url: string }
  | {
      readonly kind: 'greeting';
      readonly socket: WebSocket;
      readonly url: string;
      readonly timer: NodeJS.Timeout;
    }
  | {
      readonly kind: 'live';
      readonly socket: WebSocket;
      readonly url: string;
      readonly timer: NodeJS.Timeout;
      /** The URL by which other peers name the leader. */
      readonly leader: string | undefined;
    }
  | { readonly kind: 'stopped' };

const peerTooOld = `this peer runs a release before ${oldestRelease}, beside which orion ${version} does not run: upgrade the peers`;

export class Session {
  /** They get the messages that follow the welcome. */
  readonly handlers: MessageHandlers;
  readonly #options: SessionOptions;
  #state: State = { kind: 'stopped' };
  readonly #build = buildOf(version);
  #hasMetPeer = false;
  readonly #search = new LeaderSearch((url) => this.#open(url, false));
  readonly #ownEnd = new OwnEnd();
  #receivedMs = 0;
  #beatMs = 0;
  #greetedSeconds = 0;
  #hasCompleteSet = false;
  /** The last logged end of a session, by URL. */
  readonly #logged = new Map<string, { readonly reason: string; readonly atMs: number }>();

  constructor(options: SessionOptions) {
    this.#options = options;
    this.handlers = new MessageHandlers((response) => this.send(response), options.log);
  }

  start(): void {
    const { missing } = this.handlers;
    assert(missing.length === 0, `there are handlers for ${missing.join(', ')}`);
    this.#connect();
  }

  /** False if there is no session (E4). */
  send(message: AgentUp): boolean {
    if (this.#state.kind !== 'live') return false;
    const { socket } = this.#state;
    if (socket.bufferedAmount > limits.agentQueueBytesMax) {
      this.#leave('the leader is not reading; the send buffer is full', 0);
      return false;
    }
    socket.send(JSON.stringify(message));
    return true;
  }

  /** Whether any peer has accepted a connection since the agent started. */
  get hasMetPeer(): boolean {
    return this.#hasMetPeer;
  }

  /** False while the send buffer is full. */
  get canSend(): boolean {
    return this.#state.kind === 'live' && this.#state.socket.bufferedAmount < limits.agentMessageBytesMax;
  }

  /** Reconnects to the same peer, with new credentials or a new hello. */
  reopen(reason: string): void {
    const { peers } = this.#options;
    if (this.#state.kind !== 'live') return;
    this.#leave(reason, peers.redirected(this.#state.url, peers.urls));
  }

  /** Switches at once if another peer names another leader (leader-search.ts). */
  findNewLeader(): void {
    const state = this.#state;
    if (state.kind !== 'live') return;
    const { leader } = state;
    for (const url of this.#options.peers.urls.filter((one) => one !== leader)) {
      this.#search.ask(url, (data) => {
        const message = parse(data);
        if (this.#state !== state || typeof message !== 'object' || message.type !== 'redirect') return;
        if (message.leader !== null && message.leader !== leader) this.#onRedirect(message);
      });
    }
  }

  /** Sends a goodbye. Resolves when the connection has closed, or on timeout. */
  async stop(): Promise<void> {
    const state = this.#state;
    this.send({ type: 'goodbye' });
    this.#enter({ kind: 'stopped' });
    if (state.kind === 'stopped' || state.kind === 'waiting') return;
    await new Promise<void>((resolve) => {
      const deadline = setTimeout(() => state.socket.terminate(), limits.agentConnectMs);
      state.socket.once('close', () => {
        clearTimeout(deadline);
        resolve();
      });
      state.socket.close();
    });
    this.#onClosed();
  }

  #open(url: string, relay: boolean): WebSocket {
    return openWebSocket({ target: url, security: this.#options.security() }, '/ws', {
      lookup: this.#options.lookup,
      handshakeTimeout: limits.agentConnectMs,
      maxPayload: limits.agentQueueBytesMax, // No leader sends more at once.
      perMessageDeflate: false,
      headers: {
        [capabilitiesHeader]: announcedCapabilities,
        [buildHeaders.version]: this.#build,
        [buildHeaders.level]: String(supportedLevel),
        ...(relay && { [relayHeader]: '1' }),
      },
    });
  }

  #connect(): void {
    const { url, relay } = this.#options.peers.take();
    const socket = this.#open(url, relay);
    this.#enter({ kind: 'opening', socket, url });
    const isCurrent = (): boolean => 'socket' in this.#state && this.#state.socket === socket; // E1
    let problem = 'the connection was closed';
    socket.on('error', (error) => (problem = messageOf(error)));
    socket.on('unexpected-response', (_request, response) => {
      if (response.statusCode === 401) this.#options.onUnauthenticated();
      void describeRefusal({ status: response.statusCode ?? 0, body: response }).then((reason) => {
        if (isCurrent()) this.#leave(reason, this.#options.peers.failed());
      });
    });
    socket.on('upgrade', (response) => {
      if (!isCurrent()) return;
      this.#ownEnd.onConnected(response.socket);
      if (isTooOld(parseCapabilities(response.headers[capabilitiesHeader])))
        return this.#leave(peerTooOld, this.#options.peers.refused());
      this.#hasMetPeer = true;
    });
    socket.on('open', () => isCurrent() && this.#greet(socket, url));
    socket.on('pong', (data) => {
      this.#receivedMs = performance.now();
      if (isCurrent() && this.#hasCompleteSet) this.#options.onAcknowledged(Number(data));
    });
    socket.on('message', (data) => isCurrent() && this.#onData(data));
    socket.on('close', () => {
      if (isCurrent()) this.#leave(problem, this.#options.peers.failed());
    });
  }

  #greet(socket: WebSocket, url: string): void {
    const timer = setTimeout(
      () => this.#leave('timed out waiting for the welcome', this.#options.peers.failed()),
      agentLimits.agentWelcomeMs,
    );
    this.#enter({ kind: 'greeting', socket, url, timer });
    this.#greetedSeconds = bootSeconds();
    this.#hasCompleteSet = false;
    socket.send(JSON.stringify(this.#options.hello(this.#ownEnd.address)));
  }

  #onData(data: RawData): void {
    this.#receivedMs = performance.now();
    const message = parse(data);
    if (message === 'unknown') return; // From a newer version.
    const reason = message === undefined ? 'received an invalid message' : this.#onMessage(message); // E2
    if (reason !== undefined) this.#leave(reason, this.#options.peers.failed());
  }

  /** Returns a reason to close the connection, if any. */
  #onMessage(message: AgentDown): string | undefined {
    if (message.type === 'welcome') return this.#onWelcome(message);
    if (message.type === 'redirect') return this.#onRedirect(message);
    if (message.type === 'refused') return this.#onRefused(message);
    if (this.#state.kind !== 'live') return 'received a message before the welcome';
    if (message.type === 'peers') return this.#onPeers(message, this.#state);
    const reason = this.handlers.dispatch(message);
    // E6
    if (reason === undefined && message.type === 'assignments' && message.complete) {
      this.#hasCompleteSet = true;
      this.#options.onAcknowledged(this.#greetedSeconds);
    }
    return reason;
  }

  #onWelcome(welcome: MessageOf<'welcome'>): string | undefined {
    if (this.#state.kind !== 'greeting') return 'received an unexpected welcome';
    const { socket, url } = this.#state;
    const timer = setInterval(() => this.#beat(socket), welcome.heartbeatMs);
    this.#beatMs = performance.now();
    this.#enter({ kind: 'live', socket, url, timer, leader: welcome.peers[0] });
    const reason = this.#options.onWelcome(welcome);
    if (reason !== undefined) {
      this.#leave(reason, this.#options.peers.refused());
      return undefined;
    }
    this.#options.peers.welcomed(welcome.peers);
    this.#options.log({ url }, 'session opened');
    return undefined;
  }

  /** The leader comes first. It still listens at its former address, but a node on its machine would keep that as its own. */
  #onPeers({ peers }: MessageOf<'peers'>, { url, leader }: Extract<State, { kind: 'live' }>): undefined {
    this.#options.peers.learn(peers);
    const [current = url] = peers;
    if (url === leader && URL.canParse(current) && new URL(current).host !== new URL(url).host)
      this.#leave('the leader has another address now', this.#options.peers.redirected(current, peers));
  }

  #onRedirect({ leader, peers, takeover }: MessageOf<'redirect'>): undefined {
    if (takeover !== undefined) this.#options.onTakeover(takeover);
    this.#leave('this peer is not the leader', this.#options.peers.redirected(leader, peers));
  }

  #onRefused({ reason, isRemoved }: MessageOf<'refused'>): undefined {
    this.#leave(`refused: ${reason}`, this.#options.peers.refused());
    if (isRemoved === true) this.#options.onRemoved();
  }

  #onClosed(): void {
    this.handlers.onSessionEnd();
    this.#options.onClosed();
  }

  /** Gives up a leader that is silent, even if its socket is open (E3). */
  #beat(socket: WebSocket): void {
    const nowMs = performance.now();
    if (nowMs - this.#beatMs > limits.agentHeartbeatMs * 2) this.#receivedMs = nowMs;
    this.#beatMs = nowMs;
    if (nowMs - this.#receivedMs > agentLimits.agentSilenceMs) {
      return this.#leave('the leader stopped responding', this.#options.peers.failed());
    }
    if (nowMs - this.#receivedMs > agentLimits.leaderSearchMs) this.findNewLeader();
    this.#options.peers.served();
    this.#logged.clear();
    const sentSeconds = bootSeconds();
    this.send(this.#options.heartbeat());
    socket.ping(String(sentSeconds)); // The pong proves that the heartbeat was received.
    void this.#ownEnd
      .isOutdated(nowMs)
      .then((is) => is && this.reopen('the route to the leader has changed'));
  }

  /** Closes this connection, and opens the next after `delayMs`. */
  #leave(reason: string, delayMs: number): void {
    const state = this.#state;
    if (state.kind === 'stopped' || state.kind === 'waiting') return;
    this.#enter({ kind: 'waiting', timer: setTimeout(() => this.#connect(), delayMs) });
    state.socket.terminate();
    this.#logEnd(state.url, reason, delayMs);
    this.#onClosed();
  }

  /** Logs a repeated failure only occasionally (E5). */
  #logEnd(url: string, reason: string, delayMs: number): void {
    const nowMs = performance.now();
    const logged = this.#logged.get(url);
    if (logged?.reason === reason && nowMs - logged.atMs < logAgainMs) return;
    if (this.#logged.size >= agentLimits.agentPeersMax) this.#logged.clear();
    this.#logged.set(url, { reason, atMs: nowMs });
    this.#options.log({ url, reason, delayMs }, 'session ended');
  }

  #enter(state: State): void {
    if ('timer' in this.#state) clearTimeout(this.#state.timer);
    this.#state = state;
  }
}

function parse(data: RawData): AgentDown | 'unknown' | undefined {
  try {
    const text = Array.isArray(data)
      ? Buffer.concat(data).toString()
      : Buffer.from(data as Buffer).toString();
    return parseTolerant(agentDownSchema, JSON.parse(text));
  } catch {
    return undefined;
  }
}

/** Describes a peer's refusal by its problem details, or else by its status. It reads the body up to a limit, and never rejects. */
async function describeRefusal({ status: code, body }: StreamResponse): Promise<string> {
  const status = `responded with status ${code}`;
  try {
    const decoder = new TextDecoder();
    let text = '';
    for await (const chunk of body) {
      text += decoder.decode(chunk, { stream: true });
      if (text.length > agentLimits.agentReportChars) return status;
    }
    const { detail, help } = problemSchema.parse(JSON.parse(text));
    return `${status}: ${detail} ${help}`;
  } catch {
    return status; // Not an orion problem document: a proxy or another program responded.
  }
}
