// Terminates TLS: selects the certificate by SNI, and HTTP/2 or HTTP/1 by ALPN.

import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import type { Certificates } from './certificates.ts';
import { asksForChallenge, inspectFirstPiece } from './first-piece.ts';
import { httpLimits } from './limits.ts';

export class TlsTerminator {
  readonly #certificates: Certificates;
  readonly #server: Server;
  readonly #challenges: Server;

  constructor(certificates: Certificates, onSecure: (socket: TLSSocket) => void) {
    this.#certificates = certificates;
    const options = { handshakeTimeout: httpLimits.headReadMs, allowHalfOpen: true };
    this.#server = createServer({
      ...options,
      ALPNProtocols: ['h2', 'http/1.1'],
      SNICallback: (host, callback) => callback(null, certificates.context(host)),
    });
    this.#server.on('secureConnection', onSecure);
    this.#challenges = createServer({
      ...options,
      ALPNProtocols: ['acme-tls/1'],
      SNICallback: (host, callback) => callback(null, certificates.challenge(host)),
    });
    // The CA only needs to see the certificate.
    this.#challenges.on('secureConnection', (socket) => socket.destroySoon());
    for (const server of [this.#server, this.#challenges])
      server.on('tlsClientError', (_, socket) => socket.destroy());
  }

  /** The certificates have changed. */
  update(): void {
    this.#server.setSecureContext(this.#certificates.first);
  }

  take(socket: Socket): void {
    if (!this.#certificates.hasChallenges) this.#server.emit('connection', socket);
    else {
      inspectFirstPiece(socket, asksForChallenge, (isChallenge) => {
        (isChallenge ? this.#challenges : this.#server).emit('connection', socket);
      });
    }
  }
}
