// Relays the connection of an agent that reaches this peer but not the leader, so that its node is not lost.
// Y1. The connection to the leader is opened first, and the agent gets the leader's capabilities, so the
//     relay is transparent.
// Y2. Everything passes unchanged, including pings and pongs, so each side detects the other's silence.
// Y3. Backpressure propagates from each side to the other.
// Y4. If this peer cannot reach the leader either, the agent is accepted as without a relay, and redirected.

import type { LookupFunction } from 'node:net';
import { type WebSocket, WebSocketServer } from 'ws';
import type { Security } from '../../lib/endpoint.ts';
import { limits } from '../../lib/limits.ts';
import {
  buildHeaders,
  capabilitiesHeader,
  relayedForHeader,
  relayedNodeHeader,
  tunnelHeader,
} from '../../model/capabilities.ts';
import { openWebSocket } from '../../platform/net/peer-sockets.ts';
import { passMessages } from '../../platform/tunnels/joining.ts';
import { dispatcherLimits } from './limits.ts';

type UpgradeArguments = Parameters<WebSocketServer['handleUpgrade']>;
type Request = UpgradeArguments[0];
export type Upgrade = (request: Request, socket: UpgradeArguments[1], head: UpgradeArguments[2]) => void;

const socketOptions = {
  maxPayload: limits.agentQueueBytesMax,
  perMessageDeflate: false,
  autoPong: false, // Y2
} as const;

interface RelayOptions {
  /** Finds the address of the leader. */
  readonly lookup: LookupFunction;
  /** The TLS settings between this peer and the leader. */
  readonly security: () => Security | undefined;
}

interface Relayed {
  /** Its request. */
  readonly agent: Parameters<Upgrade>;
  /** The node of its certificate. */
  readonly node: string | undefined;
  /** Is called if the leader cannot be reached (Y4). */
  readonly refuse: () => void;
}

export class Relay {
  readonly #options: RelayOptions;
  readonly #server = new WebSocketServer({ noServer: true, ...socketOptions });
  /** The leader's capabilities, for each request that is being accepted. */
  readonly #capabilities = new WeakMap<Request, string>();
  readonly #leaders = new Set<WebSocket>();

  constructor(options: RelayOptions) {
    this.#options = options;
    this.#server.on('headers', (headers, request) => {
      headers.push(`${capabilitiesHeader}: ${this.#capabilities.get(request) ?? ''}`);
    });
  }

  get isFull(): boolean {
    return this.#leaders.size >= dispatcherLimits.agentSessionsMax;
  }

  /** Connects an agent with the leader at the URL `target`, on the path that the agent asked for. */
  open(target: string, { agent: [request, socket, head], node, refuse }: Relayed): void {
    const { lookup, security } = this.#options;
    const leader = openWebSocket({ target, security: security() }, request.url ?? '/ws', {
      ...socketOptions,
      lookup,
      handshakeTimeout: limits.agentConnectMs,
      headers: { ...passedHeaders(request), ...(node !== undefined && { [relayedNodeHeader]: node }) },
    });
    this.#leaders.add(leader);
    let state: 'opening' | 'open' | 'refused' = 'opening';
    const onGone = (): void => leader.terminate();
    socket.once('close', onGone);
    leader.on('error', () => {}); // `close` follows
    leader.on('close', () => {
      this.#leaders.delete(leader);
      socket.off('close', onGone);
      if (state !== 'opening') return;
      state = 'refused';
      if (!socket.destroyed) refuse();
    });
    leader.on('upgrade', (response) => {
      this.#capabilities.set(request, String(response.headers[capabilitiesHeader] ?? '')); // Y1
    });
    leader.on('open', () => {
      state = 'open';
      this.#server.handleUpgrade(request, socket, head, (agent) => {
        pass(agent, leader);
        pass(leader, agent);
      });
    });
  }

  close(): void {
    for (const leader of this.#leaders) leader.terminate();
    this.#server.close();
  }
}

function passedHeaders({ headers, socket }: Request): Record<string, string> {
  const passed: Record<string, string> = { [relayedForHeader]: socket.remoteAddress ?? '' };
  for (const name of [capabilitiesHeader, tunnelHeader, ...Object.values(buildHeaders)]) {
    const value = headers[name];
    if (typeof value === 'string') passed[name] = value;
  }
  return passed;
}

function pass(from: WebSocket, to: WebSocket): void {
  passMessages(from, to, limits.agentMessageBytesMax); // Y3
  from.on('ping', (data) => to.ping(data));
  from.on('pong', (data) => to.pong(data));
  from.on('error', () => {}); // `close` follows
  from.on('close', () => to.close()); // After the messages that were sent before.
}
