// An agent keeps its certificate good: it asks the peers once in a while, and they decide.
// Why not by its own clock: that may be wrong by years, and only peers know of another authority.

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
  /** Told once. */
  #problem = '';

  constructor(options: AgentRenewalOptions) {
    this.#options = options;
  }

  /** Asks at once: after weeks without power the certificate may count nowhere. Again for new credentials: the cluster hears of them. */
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
        log({ error: problem }, 'the certificate of this agent cannot be renewed');
      }
      this.#problem = problem;
    }
    clearTimeout(this.#timer);
    if (!this.#isStopped) this.#timer = setTimeout(() => void this.#ask(), limits.renewalAskMs);
  }
}
