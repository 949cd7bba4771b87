// Secrets for the proxy, opened with the box keys of the agents that passed them on.
//
// O1. A secret is opened when it is first used, and again when it has another version. Its plain text is in the memory of the proxy alone.

import { messageOf } from '../lib/errors.ts';
import type { Log } from '../lib/log.ts';
import { openSecret } from '../platform/pki/secrets.ts';
import type { DeliveredSecret } from '../protocol/agent/agent.ts';
import { type CredentialSource, credentialsFrom } from './credentials.ts';
import type { ProxySecrets } from './secrets.ts';

interface Passed {
  readonly source: CredentialSource;
  readonly secrets: Readonly<Record<string, DeliveredSecret>>;
}

export class OpenedSecrets implements ProxySecrets {
  readonly #log: Log;
  /** By node. */
  readonly #passed = new Map<string, Passed>();
  readonly #listeners = new Set<() => void>();
  /** By name; undefined for one that cannot be opened. */
  #opened = new Map<string, Buffer | undefined>();

  constructor(log: Log) {
    this.#log = log;
  }

  get(name: string): Buffer | undefined {
    if (!this.#opened.has(name)) this.#opened.set(name, this.#open(name));
    return this.#opened.get(name);
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** All that the agent of `node` has. */
  set(node: string, passed: Passed): void {
    const before = this.#passed.get(node);
    this.#passed.delete(node);
    this.#passed.set(node, passed); // the last one is asked first
    if (JSON.stringify(before?.secrets) === JSON.stringify(passed.secrets)) return;
    this.#opened = new Map();
    for (const listener of this.#listeners) listener();
  }

  #open(name: string): Buffer | undefined {
    for (const { source, secrets } of [...this.#passed.values()].toReversed()) {
      const sealed = secrets[name];
      if (sealed === undefined) continue;
      try {
        const credentials = credentialsFrom(source);
        if (credentials !== undefined) return openSecret(name, sealed, credentials.box);
      } catch (error) {
        this.#log({ secret: name, error: messageOf(error) }, 'a secret cannot be opened');
      }
    }
    return undefined;
  }
}
