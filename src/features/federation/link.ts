// One end of a link: many streams in one WebSocket. The hub opens them, and each carries an HTTP/1.1 connection to the member's
// API, so requests, watches and WebSockets need no protocol of their own.
// A frame is a message of type (1 byte), stream id (6) and payload. An invalid frame closes the link; an unknown type is ignored.
//
// Why not `node:http2`: its streams are unreliable as sockets of Node's HTTP server, and a session does not survive a burst of
// cancelled streams.

import type { Duplex } from 'node:stream';
import { WebSocket } from 'ws';
import { z } from 'zod';
import type { Clock } from '../../lib/clock.ts';
import { OrionError } from '../../lib/errors.ts';
import { roles } from '../../model/security/roles.ts';
import { receivedContactSchema } from './contact.ts';
import { federationLimits } from './limits.ts';
import { LinkStream } from './link-stream.ts';
import type { Contact } from './schema.ts';

export const keyHeader = 'orion-link-key';

/** The WebSocket close code of a member that has left. */
export const leftCode = 4_000;

export const socketOptions = { maxPayload: federationLimits.messageBytesMax, perMessageDeflate: false };

const frameTypes = { open: 1, data: 2, credit: 3, close: 4, contact: 5 } as const;
const idBytes = 6;
const headerBytes = 1 + idBytes;

const callerSchema = z.object({ name: z.string().regex(/^[!-~]{1,128}$/), role: z.enum(roles) });
const creditSchema = z.int().positive();

/** A user of the hub, as the hub reports them. */
export type HubCaller = z.infer<typeof callerSchema>;

interface MemberHandlers {
  readonly onConnection: (connection: Duplex, caller: HubCaller) => void;
  readonly onContact: (contact: Contact) => void;
}

const encode = (value: unknown): Buffer => Buffer.from(JSON.stringify(value));
const decode = <T>(schema: z.ZodType<T>, payload: Buffer): T => schema.parse(JSON.parse(payload.toString()));

export class Link {
  readonly #socket: WebSocket;
  readonly #member: MemberHandlers | undefined;
  readonly #streams = new Map<number, LinkStream>();
  #lastId = 0;

  /** The hub's end. It accepts no streams, so a member cannot call its hub. */
  static toMember(socket: WebSocket, clock: Clock): Link {
    return new Link(socket, clock, undefined);
  }

  static toHub(socket: WebSocket, clock: Clock, handlers: MemberHandlers): Link {
    return new Link(socket, clock, handlers);
  }

  private constructor(socket: WebSocket, clock: Clock, member: MemberHandlers | undefined) {
    this.#socket = socket;
    this.#member = member;
    closeIfStuck(socket, clock);
    socket.on('error', () => this.close());
    socket.on('message', (frame: Buffer) => {
      try {
        if (this.isOpen) this.#onFrame(frame);
      } catch {
        this.close();
      }
    });
    socket.once('close', () => {
      for (const stream of this.#streams.values()) stream.destroy();
    });
  }

  get isOpen(): boolean {
    return this.#socket.readyState === WebSocket.OPEN;
  }

  /** A connection to the member's API. Call it while `isOpen`. Throws BUSY. */
  openStream(caller: HubCaller): Duplex {
    const stream = this.#addStream(this.#lastId + 1);
    this.#send('open', this.#lastId, encode(caller));
    return stream;
  }

  announce(contact: Contact): void {
    this.#send('contact', 0, encode(contact));
  }

  close(): void {
    this.#socket.terminate();
  }

  #onFrame(frame: Buffer): void {
    const id = frame.readUIntBE(1, idBytes);
    const payload = frame.subarray(headerBytes);
    const stream = this.#streams.get(id); // Undefined once this end has closed it.
    switch (frame[0]) {
      case frameTypes.open:
        if (this.#member === undefined || id <= this.#lastId) throw new Error('unexpected stream');
        return this.#member.onConnection(this.#addStream(id), decode(callerSchema, payload));
      case frameTypes.data:
        return stream?.onData(payload);
      case frameTypes.credit:
        return stream?.onCredit(decode(creditSchema, payload));
      case frameTypes.close:
        this.#streams.delete(id);
        stream?.onRemoteClose();
        if (this.#member !== undefined) stream?.destroy(); // The hub's client has left.
        return;
      case frameTypes.contact:
        return this.#member?.onContact(decode(receivedContactSchema, payload));
      default:
    }
  }

  #addStream(id: number): LinkStream {
    const { streamsMax } = federationLimits;
    if (this.#streams.size >= streamsMax)
      throw new OrionError(
        'BUSY',
        `The link has ${streamsMax} open requests. Close some watches, logs or tunnels.`,
      );
    const stream = new LinkStream({
      data: (bytes, onSent) => this.#send('data', id, bytes, onSent),
      credit: (bytes) => this.#send('credit', id, encode(bytes)),
      close: () => {
        this.#streams.delete(id);
        this.#send('close', id, Buffer.alloc(0));
      },
    });
    this.#lastId = id;
    this.#streams.set(id, stream);
    return stream;
  }

  #send(type: keyof typeof frameTypes, id: number, payload: Buffer, onSent?: () => void): void {
    const header = Buffer.alloc(headerBytes);
    header.writeUInt8(frameTypes[type]);
    header.writeUIntBE(id, 1, idBytes);
    this.#socket.send(Buffer.concat([header, payload]), onSent);
  }
}

/** Closes the socket if the other end falls silent, or keeps sending without reading. */
function closeIfStuck(socket: WebSocket, clock: Clock): void {
  const { pingMs, silentPingsMax, unsentBytesMax } = federationLimits;
  let silentPings = 0;
  const onInput = (): void => {
    silentPings = 0;
    if (socket.bufferedAmount > unsentBytesMax) socket.terminate();
  };
  // On a slow line, pings wait behind data, so data counts too.
  socket.on('message', onInput).on('ping', onInput).on('pong', onInput);
  const ping = (): void => {
    silentPings += 1;
    if (silentPings > silentPingsMax) return socket.terminate();
    socket.ping();
    cancel = clock.after(pingMs, ping, 'periodic');
  };
  let cancel = clock.after(pingMs, ping);
  socket.once('close', () => cancel());
}
