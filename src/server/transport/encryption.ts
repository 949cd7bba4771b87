// Encryption between peers: TLS whenever both sides have credentials.
// N1. In a secure cluster nothing is read from a caller without a peer certificate, and a peer may use only
//     its own identity.
// N2. While the cluster is being converted, peers without credentials use plain text. So a peer with
//     credentials dials with TLS first, and once with plain text if the other side does not support it.
// N3. Two peers with credentials never settle for plain text: one that dials with it is rejected, and retries
//     with TLS.

import type { LookupFunction, Socket } from 'node:net';
import type { PeerId } from '../../../raft/types.ts';
import type { Address } from '../../lib/address.ts';
import { openSocket } from '../../platform/net/peer-sockets.ts';
import { TlsListener, type PortSecurity } from '../../platform/pki/tls-listener.ts';
import { verdictOf } from '../../platform/pki/tls.ts';

export class Encryption {
  readonly #security: PortSecurity;
  readonly #tlsListener: TlsListener;
  /** Peers that did not support TLS the last time (N2). */
  readonly #plain = new Set<PeerId>();

  constructor(security: PortSecurity) {
    this.#security = security;
    this.#tlsListener = new TlsListener(security);
  }

  /** This side can use TLS. */
  get isReady(): boolean {
    return this.#security.credentials.current !== undefined;
  }

  accept(socket: Socket, take: (socket: Socket) => void): void {
    this.#tlsListener.accept(socket, take);
  }

  close(): void {
    this.#tlsListener.close();
  }

  /** Returns a function that opens each connection of one attempt. */
  dial(peerId: PeerId, address: Address, lookup: LookupFunction): () => Socket {
    const security = this.#plain.delete(peerId) ? undefined : this.#security.credentials.current;
    return () => {
      const socket = openSocket({ target: address, security }, lookup);
      if (security !== undefined && this.#security.isConverting()) this.#watch(socket, peerId);
      return socket;
    };
  }

  /** Why an accepted connection is refused before anything is read, or undefined (N1). */
  refusalOf(socket: Socket): string | undefined {
    if (!isEncrypted(socket)) return this.#tlsListener.refusalOf(socket)?.message;
    const verdict = verdictOf(socket);
    if (verdict === undefined) return 'it presented no certificate';
    if (verdict.kind === 'refused') return verdict.reason;
    const { role, name } = verdict.identity;
    return role === 'peer' ? undefined : `its certificate is that of the ${role} of ${name}, not of a peer`;
  }

  /**
   * Why the other side is not the peer that it claims to be, or undefined. `canEncrypt`: it has credentials.
   */
  mismatch(socket: Socket, peerId: PeerId, canEncrypt: boolean): string | undefined {
    const verdict = verdictOf(socket);
    if (verdict?.kind !== 'trusted') {
      return canEncrypt && this.isReady ? 'both sides have credentials: speak TLS' : undefined; // N3
    }
    const { name } = verdict.identity;
    return name === peerId ? undefined : `it claims to be ${peerId}, with the certificate of ${name}`;
  }

  /** Notes a peer that does not support TLS, so that it is dialled once with plain text (N2). */
  #watch(socket: Socket, peerId: PeerId): void {
    let isReached = false;
    socket.once('connect', () => (isReached = true));
    socket.once('close', () => {
      if (isReached && verdictOf(socket) === undefined) this.#plain.add(peerId);
    });
  }
}

export const isEncrypted = (socket: Socket): boolean => 'encrypted' in socket;
