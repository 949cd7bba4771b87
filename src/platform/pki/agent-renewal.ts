// Renews an agent's certificate. The agent asks periodically and the peers decide, because its own clock may be wrong by years,
// and only peers know about a CA rotation.

import { isOrionError, messageOf } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { Log } from '../../lib/log.ts';
import type { CredentialFile } from './credentials.ts';
import { askForRenewal } from './renewal-call.ts';

export interface AgentRenewalOptions {
  readonly credentials: CredentialFile;
  /** URLs of peers, as they are known now. */
  readonly peers: () => readonly string[];
  readonly log: Log;
}

export class AgentRenewal {
  readonly #options: AgentRenewalOptions;
  #timer: NodeJS.Timeout | undefined;
  #isStopped = false;
  /** The last problem, so that it is logged once. */
  #problem = '';

  constructor(options: AgentRenewalOptions) {
    this.#options = options;
  }

  /**
   * Asks immediately, because the certificate may have expired while the machine was off. Asks again with new credentials, so
   * that the cluster learns of them.
   */
  start(): void {
    void this.#ask();
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }

  async #ask(): Promise<void> {
    const { credentials, peers, log } = this.#options;
    try {
      await askForRenewal(credentials, peers(), []);
      this.#problem = '';
    } catch (error) {
      const problem = messageOf(error);
      if (problem !== this.#problem && !isOrionError(error, 'UNREACHABLE')) {
        log({ error: problem }, 'cannot renew the certificate of this agent');
      }
      this.#problem = problem;
    }
    clearTimeout(this.#timer);
    if (!this.#isStopped) this.#timer = setTimeout(() => void this.#ask(), limits.renewalAskMs);
  }
}
