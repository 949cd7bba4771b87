// What a port of a peer speaks: plain text in an open cluster, TLS 1.3 in a locked one, and both while it is converted.
// Owns: each connection until it is known what it speaks, and who is at its other end. Does not own: what it is used for.
//
// P1. Without credentials every connection is handed over at once, as it came.
// P2. The first byte tells TLS from everything else that peers speak. Until its handshake is over, a connection has a bounded time, and
//     there is a bounded number of them, together and from one address.
// P3. No connection resumes an earlier one: each proves anew who it is from.
// P4. New credentials count for new connections; those that stand go on.

import { constants } from 'node:crypto';
import type { Socket } from 'node:net';
import { createServer, type Server, type TlsOptions, TLSSocket } from 'node:tls';
import type { Security } from '../../lib/endpoint.ts';
import { OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { CredentialFile, Credentials } from './credentials.ts';
import { validateWith } from './tls.ts';
import { Trust } from './trust.ts';

/** What a process knows of how it may speak. */
export interface PortSecurity {
  readonly credentials: Pick<CredentialFile, 'current' | 'onChange'>;
  /** Whether plain text is still taken, though this peer has credentials. */
  readonly isConverting: () => boolean;
}

/** Of a peer that never gets credentials. */
export const noSecurity: PortSecurity = {
  credentials: { current: undefined, onChange: () => () => undefined },
  isConverting: () => false,
};

/** How a peer calls the API of another one. Not all have credentials while the cluster is converted, but all take plain text. */
export const securityToPeers = ({ credentials, isConverting }: PortSecurity): Security | undefined =>
  isConverting() ? undefined : credentials.current;

/** The first byte of a TLS connection. No frame of a peer and no request over HTTP begins with it. */
const tlsByte = 0x16;

const lockedMessage =
  'This cluster is locked, and speaks TLS alone: people and programs use `orion login URL`, and a machine joins again with `orion cluster join`.';

export class Entrance {
  readonly #options: PortSecurity;
  readonly #forgetCredentials: () => void;
  /** Takes handshakes; undefined without credentials. */
  #server: Server | undefined;
  /** Connections of which it is not known yet what they speak, or to whom: by address. */
  readonly #waiting = new Map<string, number>();
  #waits = 0;
  /** By the names of both ends: takes the connection once its handshake is over. */
  readonly #shaking = new Map<string, (secure: TLSSocket) => void>();
  /** Those that speak plain text. */
  readonly #plain = new Set<Socket>();

  constructor(options: PortSecurity) {
    this.#options = options;
    this.#renew();
    this.#forgetCredentials = options.credentials.onChange(() => this.#renew()); // P4
  }

  /** Calls `take` with a connection over which one can speak, perhaps later, and with none that fails before. */
  accept(socket: Socket, take: (socket: Socket) => void): void {
    if (this.#server === undefined) return this.#takePlain(socket, take); // P1
    const endWait = this.#wait(socket);
    if (endWait === undefined) return void socket.destroy();
    const onEnd = (): void => void socket.destroy(); // the HTTP server keeps half-open connections
    socket.once('end', onEnd);
    socket.on('error', ignore);
    socket.once('data', (head: Buffer) => {
      socket.off('end', onEnd);
      socket.pause();
      socket.unshift(head);
      if (head[0] === tlsByte) return this.#shakeHands(socket, endWait, take);
      endWait();
      socket.off('error', ignore);
      this.#takePlain(socket, take);
      process.nextTick(() => socket.resume());
    });
  }

  /** Why nothing may be asked over `socket`, or undefined. */
  refusalOf(socket: object): OrionError | undefined {
    const isPlain = this.#server !== undefined && !(socket instanceof TLSSocket);
    if (!isPlain || this.#options.isConverting()) return undefined;
    return new OrionError('LOCKED', lockedMessage);
  }

  /** The cluster is locked from now on: connections in plain text end, once earlier requests are answered. */
  endPlain(): void {
    const ending = [...this.#plain];
    setTimeout(() => ending.forEach((socket) => socket.destroy()), limits.requestMs).unref();
  }

  close(): void {
    this.#forgetCredentials();
  }

  #takePlain(socket: Socket, take: (socket: Socket) => void): void {
    this.#plain.add(socket);
    socket.once('close', () => this.#plain.delete(socket));
    take(socket);
  }

  #shakeHands(socket: Socket, endWait: () => void, take: (socket: Socket) => void): void {
    const ends = endsOf(socket);
    const forget = (): void => void this.#shaking.delete(ends);
    socket.once('close', forget);
    this.#shaking.set(ends, (secure) => {
      endWait();
      socket.off('close', forget);
      forget();
      take(secure);
    });
    this.#server?.emit('connection', socket);
  }

  /** P2. Answers how to end the wait; undefined when too many wait already. */
  #wait(socket: Socket): (() => void) | undefined {
    const { remoteAddress = '' } = socket;
    const ofClient = this.#waiting.get(remoteAddress) ?? 0;
    if (this.#waits >= limits.handshakesMax || ofClient >= limits.handshakesPerClientMax) return undefined;
    this.#waits += 1;
    this.#waiting.set(remoteAddress, ofClient + 1);
    const timer = setTimeout(() => socket.destroy(), limits.handshakeMs);
    const end = (): void => {
      socket.off('close', end);
      clearTimeout(timer);
      this.#waits -= 1;
      const left = (this.#waiting.get(remoteAddress) ?? 1) - 1;
      if (left === 0) this.#waiting.delete(remoteAddress);
      else this.#waiting.set(remoteAddress, left);
    };
    socket.once('close', end);
    return end;
  }

  #renew(): void {
    const { current } = this.#options.credentials;
    if (current === undefined) return;
    const trust = new Trust(current.authorities);
    this.#server = createServer(serverOptions(current), (socket) => {
      const take = this.#shaking.get(endsOf(socket));
      validateWith((presented) => trust.judge(presented), socket);
      if (take === undefined) socket.destroy(); // it has ended meanwhile
      else take(socket);
    });
  }
}

/** Tells a connection from all others that stand. */
const endsOf = ({ remoteAddress, remotePort, localAddress }: Socket): string =>
  `${remoteAddress} ${remotePort} ${localAddress}`;

function serverOptions({ certificates, privateKey, authorities }: Credentials): TlsOptions {
  return {
    minVersion: 'TLSv1.3',
    key: privateKey,
    // The authorities, too: a client that knows only the hash of one needs it.
    cert: [...new Set([...certificates, ...authorities])].join('\n'),
    ca: [...authorities],
    requestCert: true,
    rejectUnauthorized: false, // judged by `Trust`
    secureOptions: constants.SSL_OP_NO_TICKET, // P3
    ALPNProtocols: ['http/1.1'],
  };
}

const ignore = (): void => {};
