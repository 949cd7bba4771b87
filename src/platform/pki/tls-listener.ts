// Accepts connections on a peer's port: plain text in an insecure cluster, TLS 1.3 in a secure one, and both during the
// conversion.
// Owns: each connection until its protocol and its remote identity are known. Does not own: its use.
//
// P1. Without credentials, every connection is passed on immediately and unchanged.
// P2. The first byte distinguishes TLS from the other protocols. Handshakes are limited in time and in number, in total and per
//     address.
// P3. Sessions are never resumed: each connection authenticates again.
// P4. New credentials apply to new connections. Open ones continue.

import { constants } from 'node:crypto';
import type { Socket } from 'node:net';
import { createServer, type Server, type TlsOptions, TLSSocket } from 'node:tls';
import type { Security } from '../../lib/endpoint.ts';
import { OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { CredentialFile, Credentials } from './credentials.ts';
import { forwardingProtocol, validateWith } from './tls.ts';
import { Trust } from './trust.ts';

/** The state that decides between TLS and plain text. */
export interface PortSecurity {
  readonly credentials: Pick<CredentialFile, 'current' | 'onChange'>;
  /** Whether plain text is still taken, though this peer has credentials. */
  readonly isConverting: () => boolean;
}

/** The security of a peer that never gets credentials. */
export const noSecurity: PortSecurity = {
  credentials: { current: undefined, onChange: () => () => undefined },
  isConverting: () => false,
};

/** How a peer calls another peer's API. During the conversion some lack credentials, but all accept plain text. */
export const securityToPeers = ({ credentials, isConverting }: PortSecurity): Security | undefined =>
  isConverting() ? undefined : credentials.current;

/** The first byte of a TLS connection. No frame of a peer and no request over HTTP begins with it. */
const tlsByte = 0x16;

const lockedMessage =
  'This cluster is locked and accepts only TLS. Log in with `orion login URL`, or rejoin a machine with `orion cluster join`.';

export class TlsListener {
  readonly #options: PortSecurity;
  readonly #forgetCredentials: () => void;
  /** Takes handshakes; undefined without credentials. */
  #server: Server | undefined;
  /** The number of unidentified connections, by address. */
  readonly #waiting = new Map<string, number>();
  #waits = 0;
  /** Callbacks for handshakes in flight, by the addresses of both ends. */
  readonly #shaking = new Map<string, (secure: TLSSocket) => void>();
  /** The connections that use plain text. */
  readonly #plain = new Set<Socket>();

  constructor(options: PortSecurity) {
    this.#options = options;
    this.#renew();
    this.#forgetCredentials = options.credentials.onChange(() => this.#renew()); // P4
  }

  /** Calls `take` once the connection is usable, or never if it fails first. */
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

  /** The reason to refuse requests on `socket`, if any. */
  refusalOf(socket: object): OrionError | undefined {
    const isPlain = this.#server !== undefined && !(socket instanceof TLSSocket);
    if (!isPlain || this.#options.isConverting()) return undefined;
    return new OrionError('LOCKED', lockedMessage);
  }

  /** Closes plain-text connections once their pending requests have completed. */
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

  /** Returns a function that ends the wait, or undefined at the limit (P2). */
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
      validateWith((presented) => trust.verify(presented), socket);
      if (take === undefined) socket.destroy(); // it closed meanwhile
      else take(socket);
    });
  }
}

/** Identifies an open connection. */
const endsOf = ({ remoteAddress, remotePort, localAddress }: Socket): string =>
  `${remoteAddress} ${remotePort} ${localAddress}`;

function serverOptions({ certificates, privateKey, authorities }: Credentials): TlsOptions {
  return {
    minVersion: 'TLSv1.3',
    key: privateKey,
    // Include the CAs, for clients that know only a CA's hash.
    cert: [...new Set([...certificates, ...authorities])].join('\n'),
    ca: [...authorities],
    requestCert: true,
    rejectUnauthorized: false, // verified by `Trust`
    secureOptions: constants.SSL_OP_NO_TICKET, // P3
    ALPNProtocols: ['http/1.1', forwardingProtocol],
  };
}

const ignore = (): void => {};
