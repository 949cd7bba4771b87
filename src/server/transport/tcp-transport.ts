// The TCP transport between peers: listens, dials, and routes messages by store id.
// The peer with the smaller id dials, so the two never race. A peer that may not know the other yet is
// dialled regardless of ids, and accepts such a connection only while it does not know the caller. If the
// smaller one does not connect, the other dials too: it is refused, but has sent its current address, and is
// dialled there.
// T1. `onDown` follows each `onUp` exactly once, also on `stop`; there are no events after `stop` has
//     resolved.
// T2. A connection is anonymous until its handshake, and there are at most `limits.linkConnectionsMax`.
// T3. A store id has at most one link, whichever peer id claims it.
// T4. Admission is checked again when a link comes up: if two copies of a disk handshake at the same moment,
//     the one whose link is up first is recorded, and the other refused.
// T5. A key that is not a member's gets no link, and loses the one that it has.

import { createServer, isIP, type LookupFunction, type Server, type Socket } from 'node:net';
import { asPeerId, type PeerId, type StoreId } from '../../../raft/types.ts';
import { isDialable, parseAddress, type Address } from '../../lib/address.ts';
import { assert, present } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import type { RaftEndpoint } from '../../lib/endpoint.ts';
import { messageOf, OrionError } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import { isIntruder } from '../../platform/net/private-ports.ts';
import { noSecurity, type PortSecurity } from '../../platform/pki/tls-listener.ts';
import { verdictOf } from '../../platform/pki/tls.ts';
import type { PeerAddress, PeerIdentity, PeerMessage, Transport } from '../peer/ports.ts';
import { Connection } from './connection.ts';
import { Encryption, isEncrypted } from './encryption.ts';
import { encodeFrame } from './frames.ts';
import { type HandshakeFrame, purposes } from './handshake.ts';
import { transportLimits } from './limits.ts';
import type { Link } from './link.ts';
import { Opening, type Dial } from './opening.ts';
import { probe } from './probe.ts';
import { Refusals } from './refusals.ts';
import { Remote } from './remote.ts';

export interface TcpTransportOptions {
  /** `host:port` to listen on. */
  readonly listen: string;
  readonly peerId: string;
  readonly clock: Clock;
  /** A number in `[0, 1)`, for jitter. */
  readonly random: () => number;
  /** Resolves the addresses of other peers, without using the thread pool that file I/O needs. */
  readonly lookup: LookupFunction;
  /** Default: plain text. */
  readonly security?: PortSecurity;
  /** Whether the peer of this name and key is known to be no member. Default: none is. */
  readonly isStranger?: (name: string, key: string) => boolean;
  readonly log?: Log;
}

/** Counters since the start, unless noted otherwise. */
interface TransportStats {
  /** Handshakes that this or the other side refused. */
  readonly refusals: number;
  /** Messages dropped because there was no link or its queue was full. */
  readonly drops: number;
  /** Current links that use TLS. */
  readonly encrypted: number;
}

export interface TcpTransport extends Transport {
  /** Listens at one more address, `host:port`. */
  listenAt(address: string): Promise<void>;
  /**
   * A listed peer may be at that address, `host:port`: it is dialled, and the handshake identifies the peer.
   */
  hint(peerId: PeerId, raft: string): void;
  stats(): TransportStats;
  /** Closes plain-text connections; the next ones use TLS if both sides can. */
  endPlain(): void;
  /** The peers that are linked, and whether over TLS. */
  links(): ReadonlyMap<string, boolean>;
  /** Closes the link to a peer, which is then established again. */
  renewLink(peerId: string): void;
}

type StartOptions = Parameters<Transport['start']>[0];

/**
 * A transport that is not started yet. `start` throws `CONFIG_INVALID` when the address cannot be listened on. After
 * `stop` it cannot be started again.
 */
export function createTcpTransport(options: TcpTransportOptions): TcpTransport {
  return new TcpPeerTransport(options);
}

class TcpPeerTransport implements TcpTransport {
  readonly #options: TcpTransportOptions;
  readonly #peerId: PeerId;
  readonly #servers: Server[] = [];
  /** Accepted sockets, with or without TLS. */
  readonly #accepted = new Set<Socket>();
  readonly #sockets = new Set<Socket>();
  readonly #encryption: Encryption;
  readonly #forgetCredentials: () => void;
  readonly #inbound = new Set<Opening>();
  /** Listed peers, and unlisted ones that were admitted. */
  readonly #remotes = new Map<PeerId, Remote>();
  #listed: ReadonlySet<PeerId> = new Set();
  readonly #links = new Map<StoreId, Link>();
  readonly #refusals = new Refusals();
  readonly #failures = new Refusals();
  #started: StartOptions | undefined;
  #stopped = false;
  #attempts = 0;
  #drops = 0;
  #cancelReview: (() => void) | undefined;

  constructor(options: TcpTransportOptions) {
    this.#options = options;
    this.#peerId = asPeerId(options.peerId);
    const { security = noSecurity } = options;
    this.#encryption = new Encryption(security);
    let isReady = this.#encryption.isReady;
    this.#forgetCredentials = security.credentials.onChange(() => {
      if (!isReady && !security.isConverting()) this.endPlain(); // otherwise one after the other: renewLink
      isReady = true;
    });
  }

  async start(options: StartOptions): Promise<void> {
    assert(this.#started === undefined, 'a transport is started once');
    this.#started = options;
    await this.listenAt(this.#options.listen);
    this.setPeers(options.peers);
  }

  setPeers(peers: readonly PeerAddress[]): void {
    if (this.#stopped) return;
    const others = peers.filter(({ peerId }) => peerId !== this.#peerId);
    this.#listed = new Set(others.map(({ peerId }) => peerId));
    for (const peerId of this.#listed) {
      const places = others.filter((peer) => peer.peerId === peerId);
      const isPatient = !dials(this.#peerId, peerId) && places.every(({ isNew }) => isNew !== true);
      const addresses = places.map(({ raft }) => addressOf(raft));
      this.#remote(peerId).reach(addresses, isPatient);
    }
    for (const [peerId, remote] of this.#remotes) {
      if (this.#listed.has(peerId)) continue;
      remote.reach([]);
      this.#maybeForget(remote);
    }
  }

  send(to: StoreId, message: PeerMessage): boolean {
    const sent = this.#links.get(to)?.send(message) ?? false;
    if (!sent) this.#drops += 1;
    return sent;
  }

  hint(peerId: PeerId, raft: string): void {
    const address = parseAddress(raft);
    if (address === undefined || !isDialable(address)) return;
    if (!this.#stopped && this.#listed.has(peerId)) this.#remotes.get(peerId)?.hint(address);
  }

  reconnect(): void {
    for (const opening of this.#inbound) opening.connection.close('reconnecting');
    for (const remote of this.#remotes.values()) remote.reconnect();
  }

  endPlain(): void {
    for (const socket of this.#sockets) if (!isEncrypted(socket)) socket.destroy();
  }

  links(): ReadonlyMap<string, boolean> {
    return new Map([...this.#links.values()].map((link) => [link.identity.peerId, link.isEncrypted]));
  }

  renewLink(peerId: string): void {
    this.#remotes.get(asPeerId(peerId))?.reconnect();
  }

  stats(): TransportStats {
    const encrypted = [...this.#links.values()].filter((link) => link.isEncrypted).length;
    return { refusals: this.#refusals.count, drops: this.#drops, encrypted };
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#cancelReview?.();
    this.#forgetCredentials();
    this.#encryption.close();
    const closed = this.#servers.map(
      (server) => new Promise<void>((resolve) => void server.close(() => resolve())), // not listening is fine, too
    );
    for (const opening of this.#inbound) opening.connection.close('stopping');
    for (const remote of this.#remotes.values()) remote.stop('stopping');
    for (const socket of [...this.#sockets, ...this.#accepted]) socket.destroy();
    await Promise.all(closed);
  }

  async listenAt(listen: string): Promise<void> {
    const { host, port } = addressOf(listen);
    const server = createServer((socket) => this.#accept(socket));
    server.maxConnections = transportLimits.linkConnectionsMax;
    this.#servers.push(server);
    await new Promise<void>((resolve, reject) => {
      server.once('error', (error) => {
        const hint = 'stop the process that listens there, or give this peer another raft address';
        const message = `cannot listen on ${listen}: ${error.message}; ${hint}`;
        reject(new OrionError('CONFIG_INVALID', message, { cause: error }));
      });
      server.listen({ host, port }, resolve);
    });
    server.removeAllListeners('error');
    server.on('error', (error) => this.#log({ reason: messageOf(error) }, 'peer listener failed'));
  }

  /** The remote of that name, created if necessary. */
  #remote(peerId: PeerId): Remote {
    const known = this.#remotes.get(peerId);
    if (known !== undefined) return known;
    const { self, events } = present(this.#started, 'peers come after the start');
    const { clock, random, lookup } = this.#options;
    const remote: Remote = new Remote(peerId, {
      clock,
      random,
      self,
      open: (address, onEnd) => this.#open(remote, address, onEnd),
      onUp: (link) => this.#onUp(link),
      onDown: (link, reason) => {
        this.#onDown(link, reason);
        this.#maybeForget(remote);
      },
      probe: ({ raft }, onDead) => {
        const address = parseAddress(raft);
        return address === undefined
          ? () => undefined
          : probe({ endpoint: endpointOf(address), clock, lookup, onDead });
      },
      onLost: ({ storeId, incarnation }) => events.onLost({ peerId, storeId, incarnation }),
      onMessage: (from, message) => events.onMessage(from, message),
      onFailed: (reason) => {
        if (this.#failures.add(peerId, reason)) this.#log({ peerId, reason }, 'peer not reached');
      },
    });
    this.#remotes.set(peerId, remote);
    return remote;
  }

  /** Drops an unlisted peer that has no connection. */
  #maybeForget(remote: Remote): void {
    if (!this.#listed.has(remote.peerId) && remote.isIdle) this.#remotes.delete(remote.peerId);
  }

  #open(remote: Remote, address: Address, onEnd: (reason: string) => void): readonly Opening[] {
    this.#attempts += 1;
    const attempt = this.#attempts;
    const { peerId } = remote;
    const dial = this.#encryption.dial(peerId, address, this.#options.lookup);
    return purposes.map((purpose) => this.#opening(dial(), { peerId, purpose, attempt }, onEnd));
  }

  #accept(socket: Socket): void {
    if (this.#stopped || isIntruder(socket)) return void socket.destroy();
    this.#accepted.add(socket);
    socket.once('close', () => this.#accepted.delete(socket));
    return this.#encryption.accept(socket, (open) => this.#takeIn(open));
  }

  #takeIn(socket: Socket): void {
    const refusal = this.#encryption.refusalOf(socket);
    if (refusal !== undefined) return this.#turnAway(socket, refusal);
    this.#inbound.add(
      this.#opening(socket, undefined, (reason) => {
        if (this.#failures.add(undefined, reason)) this.#log({ reason }, 'inbound connection ended early');
      }),
    );
  }

  /** Refuses a connection without revealing this peer's identity or reading anything. */
  #turnAway(socket: Socket, reason: string): void {
    this.#onRefused(undefined, reason);
    const connection = new Connection(socket, this.#options.clock, { onFrame: ignore, onEnd: ignore });
    connection.closeWith(encodeFrame({ kind: 'refused', reason } satisfies HandshakeFrame), reason);
  }

  #opening(socket: Socket, dial: Dial | undefined, onEnd: (reason: string) => void): Opening {
    const { self } = present(this.#started, 'connections come after the start');
    this.#sockets.add(socket);
    socket.once('close', () => {
      this.#sockets.delete(socket);
      this.#inbound.delete(opening);
    });
    const opening: Opening = new Opening({
      socket,
      clock: this.#options.clock,
      dial,
      self,
      canEncrypt: this.#encryption.isReady,
      mismatch: ({ identity, canEncrypt }) => this.#encryption.mismatch(socket, identity.peerId, canEncrypt),
      onHello: ({ clusterName, peerId, raft }) => {
        if (clusterName === self().clusterName) this.hint(peerId, raft);
      },
      // The other reasons come first: a removed peer acts on its own.
      admit: (identity) => this.#admit(identity, dial === undefined) ?? this.#refusalOfKey(socket),
      onJoined: (joined) => {
        if (isEncrypted(socket)) this.#reviewKeysLater();
        this.#remote(joined.identity.peerId).offer(joined);
      },
      onRefused: (...refusal) => this.#onRefused(...refusal),
      onEnd: (reason) => {
        for (const remote of this.#remotes.values()) {
          remote.onOpeningEnd(opening);
          this.#maybeForget(remote);
        }
        onEnd(reason);
      },
    });
    return opening;
  }

  /** The reason to refuse a peer with this identity, or undefined. */
  #admit(identity: PeerIdentity, inbound: boolean): string | undefined {
    const { self, refuse, isWelcome } = present(this.#started, 'handshakes come after the start');
    const { peerId, storeId, clusterName } = identity;
    const own = self();
    if (clusterName !== own.clusterName) {
      return `cluster ${clusterName} is not cluster ${own.clusterName}: check [cluster] name in cluster.toml`;
    }
    if (peerId === this.#peerId)
      return `${peerId} connected to itself: check ids and raft addresses in cluster.toml`;
    const isListed = this.#listed.has(peerId);
    if (!isListed && isWelcome?.(identity) !== true) {
      return `${peerId} is not in the configuration of ${this.#peerId}`;
    }
    if (inbound && isListed && dials(this.#peerId, peerId)) {
      return `${this.#peerId} dials ${peerId}, not the reverse`;
    }
    const holder = storeId === own.storeId ? this.#peerId : this.#links.get(storeId)?.identity.peerId;
    if (holder !== undefined && holder !== peerId) {
      return `${peerId} has the store of ${holder}: one data directory is a copy of the other`;
    }
    return refuse(identity) ?? this.#remotes.get(peerId)?.refuse(identity);
  }

  /** Refuses a key that is not a member's (T5). */
  #refusalOfKey(socket: Socket): string | undefined {
    const verdict = verdictOf(socket);
    if (verdict?.kind !== 'trusted') return undefined;
    const { name } = verdict.identity;
    return this.#options.isStranger?.(name, verdict.key) === true
      ? `the key of ${name} is not that of a member: let its machine join again with \`orion cluster join\``
      : undefined;
  }

  /** Periodically closes the connections whose key has ceased to be a member's (T5). */
  #reviewKeysLater(): void {
    const { clock, isStranger } = this.#options;
    if (this.#stopped || isStranger === undefined) return;
    const review = (): void => {
      this.#cancelReview = undefined;
      for (const socket of this.#sockets) if (this.#refusalOfKey(socket) !== undefined) socket.destroy();
      if (this.#sockets.size > 0) this.#reviewKeysLater();
    };
    this.#cancelReview ??= clock.after(transportLimits.keyReviewMs, review, 'periodic');
  }

  #onRefused(peerId: PeerId | undefined, reason: string, identity?: PeerIdentity): void {
    if (!this.#refusals.add(peerId, reason)) return;
    present(this.#started, 'handshakes come after the start').events.onRefused(peerId, reason, identity);
  }

  #onUp(link: Link): void {
    const { peerId, storeId } = link.identity;
    // T3: both came through the handshake at the same moment; the next handshake refuses the later one.
    if (this.#links.has(storeId)) return link.close('another peer has the same store');
    const { refuse, events } = present(this.#started, 'links come after the start');
    const refusal = refuse(link.identity); // T4
    if (refusal !== undefined) return link.close(refusal);
    this.#links.set(storeId, link);
    this.#refusals.forget(peerId);
    this.#failures.forget(peerId);
    this.#log({ peerId }, 'peer link up');
    this.#prepareProbe(link.identity);
    events.onUp(link.identity);
  }

  /** A probe must be quick, and the peer that dialled this one was never looked up here. */
  #prepareProbe({ raft }: PeerIdentity): void {
    const address = parseAddress(raft);
    if (address === undefined || isIP(address.host) !== 0) return;
    this.#options.lookup(address.host, { all: true }, () => undefined);
  }

  #onDown(link: Link, reason: string): void {
    const { peerId, storeId, incarnation } = link.identity;
    if (this.#links.get(storeId) !== link) return; // T3: it never was up
    this.#links.delete(storeId);
    this.#log({ peerId, reason }, 'peer link down');
    present(this.#started, 'links come after the start').events.onDown({ peerId, storeId, incarnation });
  }

  #log(fields: Readonly<Record<string, unknown>>, message: string): void {
    this.#options.log?.(fields, message);
  }
}

const ignore = (): void => undefined;

/** True when `a` is the one that dials `b`. Ids are compared by code units. */
const dials = (a: PeerId, b: PeerId): boolean => a < b;

const endpointOf = (address: Address): RaftEndpoint => ({ target: address });

const addressOf = (text: string): Address =>
  present(parseAddress(text), 'the configuration holds addresses of the form host:port');
