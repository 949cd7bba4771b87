// An opening: one connection from its first byte until both sides have accepted it.
// Owns: the order of the handshake's frames. Does not own: admission, or the later use of the connection.
// O1. `onJoined` is called at most once. The connection is then held until the others of its attempt are
//     ready.
// O2. A refusal is sent to the other side before the connection closes, and its reason is passed to
//     `onRefused`.

import type { Socket } from 'node:net';
import type { PeerId } from '../../../raft/types.ts';
import { unreachable } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import type { PeerIdentity } from '../peer/ports.ts';
import { Connection } from './connection.ts';
import { encodeFrame } from './frames.ts';
import { parseHandshake, protocol, type HandshakeFrame, type Hello, type Purpose } from './handshake.ts';
import { transportLimits } from './limits.ts';

/** A connection that both sides accepted, with the other side's identity. */
export interface Joined {
  readonly connection: Connection;
  readonly purpose: Purpose;
  readonly attempt: number;
  readonly identity: PeerIdentity;
}

/** What the side that dials knows beforehand. */
export interface Dial {
  readonly peerId: PeerId;
  readonly purpose: Purpose;
  readonly attempt: number;
}

export interface OpeningOptions {
  readonly socket: Socket;
  readonly clock: Clock;
  /** Undefined on the side that was dialled. */
  readonly dial: Dial | undefined;
  readonly self: () => PeerIdentity;
  /** This side has credentials. */
  readonly canEncrypt: boolean;
  /** Why the other side is not the peer that it claims to be, or undefined. A mismatched hello is ignored. */
  readonly mismatch: (hello: Hello) => string | undefined;
  /** Called with the other side's identity, whether or not the connection is accepted. */
  readonly onHello: (identity: PeerIdentity) => void;
  /** A reason to refuse the peer, or undefined. */
  readonly admit: (identity: PeerIdentity) => string | undefined;
  readonly onJoined: (joined: Joined) => void;
  /** `identity`: that of the other side, if it is the one that refused. */
  readonly onRefused: (peerId: PeerId | undefined, reason: string, identity?: PeerIdentity) => void;
  /** The connection ended before it became part of a link. */
  readonly onEnd: (reason: string) => void;
}

type State =
  | { readonly kind: 'awaitingHello' }
  | { readonly kind: 'awaitingAccept'; readonly hello: Hello }
  | { readonly kind: 'joined' };

export class Opening {
  readonly connection: Connection;
  readonly #options: OpeningOptions;
  #state: State = { kind: 'awaitingHello' };

  constructor(options: OpeningOptions) {
    this.#options = options;
    this.connection = new Connection(options.socket, options.clock, {
      onFrame: (value) => this.#onFrame(value),
      onEnd: options.onEnd,
    });
    if (options.dial !== undefined) this.#sendHello(options.dial);
  }

  #onFrame(value: unknown): void {
    const frame = parseHandshake(value);
    if (frame === undefined) return this.#refuse(this.#peerId, 'sent an invalid handshake');
    switch (frame.kind) {
      case 'hello':
        return this.#onHello(frame);
      case 'accept':
        return this.#onAccept();
      case 'refused':
        this.#options.onRefused(this.#peerId, `refused by the other side: ${frame.reason}`, frame.identity);
        return this.connection.close('refused by the other side');
      case 'incompatible':
        return this.#refuse(this.#peerId, frame.reason);
      default:
        return unreachable(frame);
    }
  }

  #onHello(hello: Hello): void {
    const { dial, admit } = this.#options;
    if (this.#state.kind !== 'awaitingHello') return this.connection.close('sent hello twice');
    const mismatch = this.#options.mismatch(hello);
    if (mismatch === undefined) this.#options.onHello(hello.identity);
    const reason = mismatch ?? this.#mismatch(hello) ?? admit(hello.identity);
    if (reason !== undefined) return this.#refuse(dial?.peerId ?? hello.identity.peerId, reason);
    if (dial === undefined) {
      this.#state = { kind: 'awaitingAccept', hello };
      this.#sendHello(hello);
    } else {
      this.#send({ kind: 'accept' });
      this.#join(hello);
    }
  }

  #onAccept(): void {
    if (this.#state.kind !== 'awaitingAccept') return this.connection.close('accepted before hello');
    this.#join(this.#state.hello);
  }

  #join(hello: Hello): void {
    const { purpose, attempt, identity } = hello;
    this.#state = { kind: 'joined' };
    this.connection.hold();
    this.#options.onJoined({
      connection: this.connection,
      purpose,
      attempt,
      identity,
    });
  }

  /** Why this hello is not a response to the one that was sent, or undefined. */
  #mismatch({ identity, purpose, attempt }: Hello): string | undefined {
    const { dial } = this.#options;
    if (dial === undefined) return undefined;
    if (identity.peerId !== dial.peerId) {
      return `expected ${dial.peerId}, but reached ${identity.peerId}: check the raft addresses`;
    }
    return purpose === dial.purpose && attempt === dial.attempt ? undefined : 'answered another hello';
  }

  #refuse(peerId: PeerId | undefined, reason: string): void {
    this.#options.onRefused(peerId, reason);
    const identity = this.#options.self();
    const frame = encodeFrame({ kind: 'refused', reason, identity } satisfies HandshakeFrame);
    this.connection.closeWith(frame, reason);
  }

  /** The other side, as far as it is known by now. */
  get #peerId(): PeerId | undefined {
    if (this.#options.dial !== undefined) return this.#options.dial.peerId;
    return this.#state.kind === 'awaitingAccept' ? this.#state.hello.identity.peerId : undefined;
  }

  #sendHello({ purpose, attempt }: { readonly purpose: Purpose; readonly attempt: number }): void {
    const { self, canEncrypt } = this.#options;
    this.#send({ kind: 'hello', protocol, purpose, attempt, canEncrypt, identity: self() });
  }

  #send(frame: HandshakeFrame): void {
    this.connection.send(encodeFrame(frame), transportLimits.controlQueueBytesMax);
  }
}
