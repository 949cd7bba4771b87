// Mutual authentication between proxies, with the certificate that an attached agent has passed on.
//
// C1. The agent renews its credentials, or gets its first while the cluster is being secured. They are reread periodically, and
//     apply to new connections.
// C2. While the cluster is being secured, some agents have no credentials yet, so plain text stays allowed for a while.

import { proxyLimits } from '../lib/limits.ts';
import { type DiallingSecurity, diallingWith } from '../platform/pki/agent-dialling.ts';
import type { Credentials } from '../platform/pki/credentials.ts';
import { type CredentialSource, credentialsFrom, credentialTextFrom } from './credentials.ts';

export class RelaySecurity {
  readonly #listeners = new Set<() => void>();
  #text = '';
  #current: Credentials | undefined;
  #dialling: DiallingSecurity | undefined;
  #wasOpen = false;
  #convertingUntilMs = 0;

  /** Undefined in an insecure cluster. */
  get current(): Credentials | undefined {
    return this.#current;
  }

  dialling(): DiallingSecurity | undefined {
    return this.#dialling;
  }

  /** Whether plain text is still allowed, because some agents may have no credentials yet (C2). */
  get isConverting(): boolean {
    return performance.now() < this.#convertingUntilMs;
  }

  /** Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** C1. Throws CONFIG_INVALID for a damaged file. */
  poll(sources: readonly CredentialSource[]): void {
    for (const source of sources) {
      const text = credentialTextFrom(source);
      if (text === '') continue;
      if (text === this.#text) return;
      const current = credentialsFrom(source);
      if (current === undefined) continue;
      if (this.#wasOpen) this.#convertingUntilMs = performance.now() + proxyLimits.conversionMs;
      this.#wasOpen = false;
      this.#text = text;
      this.#current = current;
      this.#dialling = diallingWith(current);
      for (const listener of this.#listeners) listener();
      return;
    }
    this.#wasOpen = sources.length > 0 && this.#current === undefined;
  }
}
