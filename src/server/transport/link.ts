// A link: the connections to one peer, one per purpose, from when all are established until one closes.
// Owns: which message uses which connection, and the pings that detect a silent peer.
// L1. The control connection carries only small messages. Appends all use the data connection and transfer
//     messages the snapshot connection, so each kind stays in order.
// L2. `onEnd` is called exactly once, with every connection closed; no message is delivered after it.
// L3. Silence is counted in pings sent, not in time, so a paused process reads its sockets before it gives
//     up.
// L4. A Raft message is delivered only if its sender and recipient are the two ends of the link.

import type { StoreId } from '../../../raft/types.ts';
import { unreachable } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import type { PeerIdentity, PeerMessage } from '../peer/ports.ts';
import { compactFrame, parseCompact } from './compact.ts';
import type { Connection, EndedBy } from './connection.ts';
import { Detours } from './detours.ts';
import { encodeFrame } from './frames.ts';
import { purposes, queueBytesMax, type Purpose } from './handshake.ts';
import { transportLimits } from './limits.ts';
import { asFields } from './shapes.ts';
import { parsePeerMessage } from './wire.ts';

export interface LinkOptions {
  readonly clock: Clock;
  /** The store of this side. */
  readonly self: StoreId;
  /** The identity from the other side's handshake. */
  readonly identity: PeerIdentity;
  readonly attempt: number;
  readonly connections: Readonly<Record<Purpose, Connection>>;
  readonly onMessage: (message: PeerMessage) => void;
  readonly onEnd: (reason: string, by: EndedBy) => void;
}

export class Link {
  readonly identity: PeerIdentity;
  readonly attempt: number;
  /** Monotonic milliseconds. */
  readonly sinceMs: number;
  readonly #options: LinkOptions;
  readonly #silentPings: Record<Purpose, number> = { control: 0, data: 0, snapshot: 0 };
  readonly #detours: Detours;
  #cancelPing: () => void = () => {};
  #ended = false;

  constructor(options: LinkOptions) {
    this.identity = options.identity;
    this.attempt = options.attempt;
    this.sinceMs = options.clock.monotonicMs();
    this.#options = options;
    this.#detours = new Detours({
      clock: options.clock,
      send: (via, frame) => void options.connections[via].send(frame, transportLimits.detourKeptBytesMax),
      deliver: (value) => this.#onFrame(value),
      onInvalid: () => this.close('sent an invalid copy of a message'),
    });
  }

  get isEncrypted(): boolean {
    return this.#options.connections.control.isEncrypted;
  }

  /** Starts delivering messages, first those that arrived since the handshake. */
  start(): void {
    if (this.#ended) return;
    const { connections } = this.#options;
    this.#pingLater();
    for (const purpose of purposes) {
      connections[purpose].establish({
        onFrame: (value) => this.#detours.onFrame(purpose, value),
        onEnd: (reason, by) => this.#close(reason, by),
      });
    }
  }

  /** Queued, or dropped and false. */
  send(message: PeerMessage): boolean {
    const purpose = purposeOf(message);
    const frame = this.#compact(message) ?? encodeFrame(message);
    const isUrgent = message.kind === 'raft'; // the core makes batches of its own, and applies entries next
    const isQueued = this.#options.connections[purpose].send(frame, queueBytesMax[purpose], isUrgent);
    if (isQueued) this.#detours.onSent(purpose, frame);
    return isQueued;
  }

  close(reason: string): void {
    this.#close(reason, 'us');
  }

  #compact(message: PeerMessage): Uint8Array | undefined {
    if (message.kind !== 'raft') return undefined;
    const { from, to } = message.message;
    return from === this.#options.self && to === this.identity.storeId
      ? compactFrame(message.message)
      : undefined;
  }

  #close(reason: string, by: EndedBy): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#cancelPing();
    this.#detours.stop();
    for (const purpose of purposes) this.#options.connections[purpose].close(reason);
    this.#options.onEnd(reason, by);
  }

  #onFrame(value: unknown): void {
    if (asFields(value)?.['kind'] === 'ping') return;
    const message = value instanceof Uint8Array ? this.#expanded(value) : parsePeerMessage(value);
    if (message === undefined) return this.close('sent an invalid message');
    if (message === 'unknown') return; // of a later version
    if (message.kind === 'raft') {
      const { from, to } = message.message;
      if (from !== this.identity.storeId || to !== this.#options.self) {
        return this.close('sent a message with the wrong sender or recipient');
      }
    }
    this.#options.onMessage(message);
  }

  #expanded(bytes: Uint8Array): PeerMessage | undefined {
    const message = parseCompact(bytes, this.identity.storeId, this.#options.self);
    return message && { kind: 'raft', message };
  }

  #pingLater(): void {
    this.#cancelPing = this.#options.clock.after(transportLimits.linkPingMs, () => this.#ping(), 'periodic');
  }

  #ping(): void {
    for (const purpose of purposes) {
      const connection = this.#options.connections[purpose];
      this.#silentPings[purpose] = connection.takeHeard() ? 0 : this.#silentPings[purpose] + 1;
    }
    if (this.#isSilent()) return this.close('silent for too long');
    const frame = this.#detours.ping();
    for (const purpose of purposes) this.#options.connections[purpose].send(frame, queueBytesMax[purpose]);
    this.#pingLater();
  }

  /** Under packet loss a new link takes many tries, so a link that still has a detour is kept for longer. */
  #isSilent(): boolean {
    const counts = Object.values(this.#silentPings);
    const hasDetour = Math.min(...counts) < transportLimits.linkSilentPingsMax;
    return (
      Math.max(...counts) >=
      (hasDetour ? transportLimits.detourSilentPingsMax : transportLimits.linkSilentPingsMax)
    );
  }
}

/** Chooses the connection for a message, so that each kind stays in order (L1). */
function purposeOf(message: PeerMessage): Purpose {
  switch (message.kind) {
    case 'raft':
      return message.message.kind === 'appendRequest' ? 'data' : 'control';
    case 'forward':
    case 'forwardAnswer':
    case 'call':
    case 'callAnswer':
      return 'data';
    case 'stateHash':
    case 'alarms':
    case 'figures':
      return 'control';
    case 'snapshotOffer':
    case 'snapshotAccept':
    case 'snapshotChunk':
    case 'snapshotChunkTaken':
    case 'snapshotEnd':
    case 'snapshotTaken':
    case 'snapshotFailed':
    case 'snapshotCancelled':
      return 'snapshot';
    default:
      return unreachable(message);
  }
}
