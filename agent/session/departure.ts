// Notifies the leader that this machine is shutting down, so that its replicas are replaced at once.
//
// P1. The notice is repeated on every new connection, because the leader may be shutting down with this machine.
// P2. A shutdown waits at most `agentShutdownMs` for the acknowledgement. The cluster then notices the missing heartbeats.

import { agentLimits } from '../limits.ts';
import type { Session } from './session.ts';

export class Departure {
  readonly #session: Pick<Session, 'send' | 'hasMetPeer'>;
  #isLeaving = false;
  #settle: () => void = () => {};

  constructor(session: Pick<Session, 'send' | 'hasMetPeer'>) {
    this.#session = session;
  }

  /** Resolves when a leader has acknowledged the shutdown, or on timeout. */
  begin(): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, agentLimits.agentShutdownMs); // P2
      this.#settle = () => {
        clearTimeout(timer);
        resolve();
      };
      this.#isLeaving = true;
      this.#announce();
    });
  }

  /** Repeats the notice, because the last leader may have shut down with this machine (P1). */
  onWelcome(): void {
    if (this.#isLeaving) this.#announce();
  }

  onAcknowledged(): undefined {
    this.#settle();
  }

  #announce(): void {
    if (this.#session.hasMetPeer) this.#session.send({ type: 'shutdown' });
    else this.#settle();
  }
}
