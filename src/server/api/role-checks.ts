// Repeats the role check of a developer's request while it lasts. An admin can make its service or volume privileged meanwhile, and
// no command, upload or download may outlive that.

import type { IncomingMessage } from 'node:http';
import type { Writable } from 'node:stream';
import type { Clock } from '../../lib/clock.ts';
import { OrionError } from '../../lib/errors.ts';
import { restrictedRoleOf } from './callers.ts';
import { TokenConnections } from './token-connections.ts';

/** Returns why a developer may not make the request now, if so. */
type Protection = () => string | undefined;

export class RoleChecks {
  readonly #open: TokenConnections<Protection>;

  constructor(clock: Clock) {
    this.#open = new TokenConnections((protection) => protection() === undefined, clock);
  }

  /** Throws FORBIDDEN, or cuts `output` once it would. `output`: the response, or the socket of a WebSocket. */
  enforce(request: IncomingMessage, output: Writable, protection: Protection): void {
    if (restrictedRoleOf(request) === undefined) return;
    const refusal = protection();
    if (refusal !== undefined) throw new OrionError('FORBIDDEN', refusal);
    if (!output.destroyed) this.#open.onRequest(output, protection);
  }

  close(): void {
    this.#open.close();
  }
}
