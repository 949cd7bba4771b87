// The certificate and key of this node's proxy. The proxy faces the internet, so it does not get those of the agent: with its own, it
// reaches other proxies and forwards requests to peers, and nothing else (src/platform/pki/identity.ts).

import { join } from 'node:path';
import type { z } from 'zod';
import { messageOf } from '../../src/lib/errors.ts';
import type { Log } from '../../src/lib/log.ts';
import type { CredentialFile, Credentials } from '../../src/platform/pki/credentials.ts';
import { proxyCredentialsSchema } from '../../src/protocol/agent/agent-directory.ts';
import { readWhole, writeWhole } from '../files.ts';

export class ProxyCredentials {
  readonly #path: string;
  readonly #agent: Pick<CredentialFile, 'current'>;
  readonly #log: Log;
  readonly #listeners = new Set<() => void>();
  #saved: z.infer<typeof proxyCredentialsSchema> | undefined;
  #wasIssued = true;

  /** `directory`: the agent's. */
  constructor(directory: string, agent: Pick<CredentialFile, 'current'>, log: Log) {
    this.#path = join(directory, 'proxy-credentials.json');
    this.#agent = agent;
    this.#log = log;
    try {
      this.#saved = readWhole(this.#path, proxyCredentialsSchema);
      this.#wasIssued = this.#saved !== undefined;
    } catch (error) {
      log({ error: messageOf(error) }, 'cannot read the certificate of the proxy; asking for another');
    }
  }

  /** Undefined until a peer has issued a certificate for the agent's current key. */
  get current(): Omit<Credentials, 'box' | 'isConverting'> | undefined {
    const [saved, agent] = [this.#saved, this.#agent.current];
    if (agent === undefined || saved?.box !== agent.box.publicKey) return undefined;
    const certificates = [saved.certificate, ...agent.certificates.slice(1)];
    return { certificates, privateKey: saved.privateKey, authorities: agent.authorities };
  }

  /** Whether the proxy had a certificate before this agent started, even one that is useless by now. */
  get wasIssued(): boolean {
    return this.#wasIssued;
  }

  replace(certificate: string, privateKey: string): void {
    this.#saved = { format: 1, box: this.#agent.current?.box.publicKey ?? '', certificate, privateKey };
    try {
      writeWhole(this.#path, this.#saved);
    } catch (error) {
      this.#log({ error: messageOf(error) }, 'the certificate of the proxy cannot be saved');
    }
    for (const listener of this.#listeners) listener();
  }

  /** Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}
