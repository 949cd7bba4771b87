// Limits how often one address may call the steps of a login that need no token. They make a peer call the provider or the leader.

import { OrionError } from '../../lib/errors.ts';
import { clientAddressOf } from './client-address.ts';
import type { ApiContext } from './context.ts';
import type { Call } from './handle.ts';
import { servingLimits } from './limits.ts';

/** An address gets this many steps at once, and then one in each `stepMs`. */
export const loginStepsMax = 100;
const stepMs = 1_000;

export class LoginRate {
  /** By address: when it has all its steps again. The least recently seen first. */
  readonly #restoredMs = new Map<string, number>();

  /** Throws RATE_LIMITED. */
  take({ clock }: ApiContext, { raw }: Call['request']): void {
    const client = clientAddressOf(raw.socket);
    const nowMs = clock.monotonicMs();
    const restoredMs = Math.max(nowMs, this.#restoredMs.get(client) ?? nowMs) + stepMs;
    if (restoredMs > nowMs + loginStepsMax * stepMs)
      throw new OrionError('RATE_LIMITED', 'Too many logins from this address; retry later.');
    this.#restoredMs.delete(client);
    this.#restoredMs.set(client, restoredMs);
    const [oldest = client] = this.#restoredMs.keys();
    if (this.#restoredMs.size > servingLimits.clientsMax) this.#restoredMs.delete(oldest);
  }
}
