// On the leader of a member: keeps a link to the hub open, and records its state.

import { WebSocket } from 'ws';
import { backoffMs } from '../../lib/backoff.ts';
import { messageOf } from '../../lib/errors.ts';
import { linkKeySecret } from '../../model/security/own-secrets.ts';
import { openWebSocket } from '../../platform/net/peer-sockets.ts';
import { LeaderLoop } from '../../server/control/leader-loop.ts';
import type { PeerHost } from '../../server/feature.ts';
import { KeptTexts } from '../../server/security/kept-texts.ts';
import { same } from '../../server/state/same.ts';
import { federationLimits } from './limits.ts';
import { keyHeader, leftCode, Link, socketOptions } from './link.ts';
import { dialFailureOf, readReason } from './messages.ts';
import { linkedCallerOf } from './policy.ts';
import type { Contact, Hub } from './schema.ts';

/** This leader's state for one Hub object. */
interface Membership {
  readonly uid: string;
  contact: Contact;
  socket: WebSocket | undefined;
  /** Selects the next address. */
  dials: number;
  /** Dials since the last stable link. */
  retries: number;
  nextDialMs: number;
  /** When the link was last open; at first, when this leader began to dial. */
  seenMs: number;
  /** Why the last dial failed. */
  error?: string;
  /** Why the hub rejects this member. */
  refusal?: string | undefined;
}

export class HubLink extends LeaderLoop {
  readonly #host: PeerHost;
  #membership: Membership | undefined;

  constructor(host: PeerHost) {
    super((error) =>
      host.log({ error: messageOf(error) }, 'failed to record the state of the link to the hub'),
    );
    this.#host = host;
  }

  override stop(): void {
    super.stop();
    this.#membership?.socket?.terminate();
  }

  /** Closes the link with the entry that leaves the hub. */
  onChanges(): void {
    if (this.#membership === undefined || this.#membership.uid === this.#hub?.metadata.uid) return;
    this.#membership.socket?.close(leftCode);
    this.#membership = undefined;
  }

  get #hub(): Hub | undefined {
    const [hub] = this.#host.peer.view.table('hub').values();
    return hub;
  }

  protected override next(term: number): (() => Promise<unknown>) | undefined {
    const hub = this.#hub;
    if (hub === undefined) return undefined;
    const { peer, clock } = this.#host;
    const nowMs = clock.monotonicMs();
    const { name, uid } = hub.metadata;
    const { since, addresses, authorities } = hub.status;
    const contact = { addresses, authorities };
    this.#membership ??= {
      uid,
      contact,
      socket: undefined,
      dials: 0,
      retries: 0,
      nextDialMs: nowMs,
      seenMs: nowMs,
    };
    const membership = this.#membership;
    if (membership.socket === undefined && nowMs >= membership.nextDialMs) this.#dial(hub, membership);
    const state = stateOf(hub, membership, nowMs);
    if (state === undefined) return undefined;
    const status = { ...state, ...membership.contact };
    if (same({ ...status, since }, hub.status)) return undefined;
    return () => peer.proposeAsLeader(term, { kind: 'hub.report', fence: { term }, name, uid, status });
  }

  #dial(hub: Hub, membership: Membership): void {
    const { peer, security, lookup, clock, random } = this.#host;
    const key = new KeptTexts({ view: peer.view, security }).open(linkKeySecret);
    if (key === undefined) return; // This peer does not have the cluster's keys yet.
    const { addresses, authorities } = membership.contact;
    const address = addresses[membership.dials % addresses.length];
    const socket = openWebSocket(
      { target: `https://${address}`, security: { authorities } },
      `/ws/clusters/${hub.spec.member}`,
      { ...socketOptions, lookup, handshakeTimeout: federationLimits.dialMs, headers: { [keyHeader]: key } },
    );
    membership.socket = socket;
    let reason: string | undefined;
    socket.on('error', (error) => (reason ??= dialFailureOf(error)));
    socket.once('open', () => this.#serve(hub, membership, socket));
    socket.once('unexpected-response', (_request, response) => {
      void readReason(response.statusCode, response).then((text) => {
        reason = text;
        if (response.statusCode === 403) membership.refusal = text;
        return socket.terminate();
      });
    });
    socket.once('close', () => {
      membership.socket = undefined;
      membership.error = `${address}: ${reason ?? 'the connection was closed'}`;
      const round = Math.floor(membership.retries / addresses.length);
      const { redialMs: baseMs, redialMsMax: maxMs } = federationLimits;
      membership.nextDialMs = clock.monotonicMs() + backoffMs(round, random(), { baseMs, maxMs });
      membership.dials += 1;
      membership.retries += 1;
    });
  }

  #serve(hub: Hub, membership: Membership, socket: WebSocket): void {
    const { serveLinked, clock } = this.#host;
    const openedMs = clock.monotonicMs();
    membership.refusal = undefined;
    socket.prependOnceListener('close', () => {
      membership.seenMs = clock.monotonicMs();
      if (membership.seenMs - openedMs > federationLimits.pingMs) membership.retries = 0;
    });
    Link.toHub(socket, clock, {
      onConnection: (connection, caller) => serveLinked(connection, linkedCallerOf(hub, caller)),
      onContact: (contact) => (membership.contact = contact),
    });
  }
}

/** Undefined: the recorded state stays. An outage is recorded once, although its errors vary. */
function stateOf(
  { status }: Hub,
  { socket, refusal, error = 'no response', seenMs }: Membership,
  nowMs: number,
): Pick<Hub['status'], 'state' | 'error'> | undefined {
  if (socket?.readyState === WebSocket.OPEN) return { state: 'connected' };
  if (refusal !== undefined) return { state: 'disconnected', error: refusal };
  const isDown = socket === undefined && nowMs - seenMs >= federationLimits.awayMs;
  return isDown && status.state !== 'disconnected' ? { state: 'disconnected', error } : undefined;
}
