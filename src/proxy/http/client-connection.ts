// A connection of a client: what is the same for all requests on it.

import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import type { Observer } from '../observer.ts';
import { httpLimits } from './limits.ts';
import type { Watched } from './under-way.ts';

/** A service to which all requests of a published port go. */
export interface PublishedTarget {
  readonly service: string;
  readonly port: string;
}

export class ClientConnection implements Watched {
  slot = 0;
  /** IP address of the client. */
  readonly address: string;
  readonly isSecure: boolean;
  /** Absent: routes say where a request goes. */
  readonly published: PublishedTarget | undefined;
  /** Headers that tell a service who asks. */
  readonly forwardedHeaders: string;
  readonly #observer: Observer;
  readonly #socket: Socket;
  readonly #services: string[] = [];
  /** Ends the connection politely. */
  onIdle: (() => void) | undefined;
  /** Says so to the client, where the protocol has words for that. */
  onLeave: (() => void) | undefined;
  isLeaving = false;
  /** Requests over HTTP/1 that wait for the answers to earlier ones. */
  queued = 0;
  #open = 0;
  #idleMs = 0;

  constructor(socket: Socket, published: PublishedTarget | undefined, observer: Observer) {
    this.#socket = socket;
    this.address = plainAddress(socket.remoteAddress ?? '');
    this.isSecure = socket instanceof TLSSocket;
    this.published = published;
    this.#observer = observer;
    this.forwardedHeaders = `X-Forwarded-For: ${this.address}\r\nX-Forwarded-Proto: ${this.isSecure ? 'https' : 'http'}\r\n`;
  }

  /** A request begins. */
  begin(): void {
    this.#open += 1;
    this.#idleMs = 0;
  }

  end(): void {
    this.#open -= 1;
  }

  /** The proxy ends, and takes nothing more: so does the connection, with its next answer. */
  leave(): void {
    this.isLeaving = true;
    this.onLeave?.();
  }

  look(): void {
    if (this.#open > 0) return;
    this.#idleMs += httpLimits.lookMs;
    if (this.#idleMs <= (this.isLeaving ? httpLimits.leavingIdleMs : httpLimits.clientIdleMs)) return;
    if (this.#socket.writableEnded) this.#socket.destroy(); // many clients do not look at connections that they keep
    else this.onIdle?.();
  }

  /** A request goes to `service`: the connection counts as one to it until it ends. */
  uses(service: string): void {
    if (this.#services.includes(service) || this.#socket.destroyed) return;
    this.#services.push(service);
    this.#socket.once('close', this.#observer.opened(service));
  }
}

/** IPv4 as people write it, also on a socket that takes both. */
const plainAddress = (address: string): string =>
  address.startsWith('::ffff:') && address.includes('.') ? address.slice(7) : address;
