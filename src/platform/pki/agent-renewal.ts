// Renews the certificates of an agent and its proxy. The agent asks periodically and the peers decide, because its own clock may be wrong by years,
// and only peers know about a CA rotation.

import { isOrionError, messageOf } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { Log } from '../../lib/log.ts';
import type { AgentRenewalBody } from '../../protocol/api/machines.ts';
import type { CredentialFile, Credentials } from './credentials.ts';
import { newKeyPair } from './key-pairs.ts';
import { askForRenewal } from './renewal-call.ts';

export interface AgentRenewalOptions {
  readonly credentials: CredentialFile;
  readonly proxy: {
    readonly current: Pick<Credentials, 'certificates'> | undefined;
    replace(certificate: string, privateKey: string): void;
  };
  /** Undefined before the first leader. */
  readonly ranIn: () => AgentRenewalBody['ranIn'];
  readonly onRemoved: () => void;
  /** URLs of peers, as they are known now. */
  readonly peers: () => readonly string[];
  readonly log: Log;
}

/** The pause after a request that `hurry` has asked for and that has failed, and the least between two such requests. */
const hurriedMs = 1_000;

export class AgentRenewal {
  readonly #options: AgentRenewalOptions;
  #timer: NodeJS.Timeout | undefined;
  #isStopped = false;
  #isAsking = false;
  #isHurried = false;
  #askedMs = -Infinity;
  /** The last problem that was logged. Unreachable peers count only while something waits for a certificate. */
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

  /** Asks soon, and until a peer responds. */
  hurry(): void {
    if (this.#isHurried) return;
    this.#isHurried = true;
    if (!this.#isAsking) this.#askAfter(Math.max(0, this.#askedMs + hurriedMs - performance.now()));
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }

  async #ask(): Promise<void> {
    if (this.#isAsking) return;
    this.#isAsking = true;
    const { onRemoved, log } = this.#options;
    const wasHurried = this.#isHurried;
    try {
      await this.#renew();
      this.#problem = '';
      if (wasHurried) this.#isHurried = false;
    } catch (error) {
      if (isOrionError(error, 'REMOVED') && !this.#isStopped) onRemoved();
      if (isOrionError(error, 'FORBIDDEN')) this.#isHurried = false;
      const problem = messageOf(error);
      if (problem !== this.#problem && (this.#isHurried || !isOrionError(error, 'UNREACHABLE'))) {
        log({ error: problem }, 'cannot renew the certificate of this agent');
        this.#problem = problem;
      }
    }
    this.#isAsking = false;
    this.#askedMs = performance.now();
    this.#askAfter(this.#isHurried ? hurriedMs : limits.renewalAskMs);
  }

  /** Each certificate of the proxy is for a new key, so a rotation ends a stolen one. */
  async #renew(): Promise<void> {
    const { credentials, proxy, ranIn, peers } = this.#options;
    if (credentials.current === undefined) return;
    const { publicKey, privateKey } = newKeyPair();
    const certificate = await askForRenewal(credentials, peers(), [], {
      ranIn: ranIn(),
      proxyKey: publicKey,
      proxyCertificate: proxy.current?.certificates[0],
    });
    if (certificate !== undefined) proxy.replace(certificate, privateKey);
  }

  #askAfter(delayMs: number): void {
    clearTimeout(this.#timer);
    if (!this.#isStopped) this.#timer = setTimeout(() => void this.#ask(), delayMs);
  }
}
