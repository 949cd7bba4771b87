// Graceful shutdown: a stopping peer finishes requests in flight and rejects new ones.
//
// D1. After `begin`, each new request gets 503 NO_LEADER and its connection is closed, so the client tries another
//     peer.
// D2. `begin` resolves when all earlier requests have finished, or after `servingLimits.drainMs`.

import type { Server } from 'node:http';
import type { OrionError } from '../../lib/errors.ts';
import { servingLimits } from './limits.ts';

export class Drain {
  /** Requests in flight. */
  #open = 0;
  #refusal: OrionError | undefined;
  #onDone: (() => void) | undefined;

  constructor(server: Server) {
    server.on('request', (_request, response) => {
      this.#open += 1;
      response.once('close', () => {
        this.#open -= 1;
        if (this.#open === 0) this.#onDone?.();
      });
    });
  }

  /** Why a request that comes now is refused (D1); undefined when it is not. */
  get refusal(): OrionError | undefined {
    return this.#refusal;
  }

  /** Resolves when all earlier requests have finished, or after `servingLimits.drainMs` (D2). */
  async begin(refusal: OrionError): Promise<void> {
    this.#refusal = refusal;
    if (this.#open === 0) return;
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, servingLimits.drainMs);
      this.#onDone = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }
}
