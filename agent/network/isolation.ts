// Keys for a proxy that runs as a different user than its agent (src/protocol/agent/proxy-link.ts, L5). The agent's box key also
// opens the secrets of replicas, so the proxy gets a separate key, and its secrets are sealed to that.

import { readRelayPort } from '../../src/platform/fs/relay-port-file.ts';
import type { CredentialFile } from '../../src/platform/pki/credentials.ts';
import { newBoxKeys } from '../../src/platform/pki/sealing.ts';
import { passOnKey } from '../../src/platform/pki/secrets.ts';
import type { DeliveredSecret } from '../../src/protocol/agent/agent.ts';
import type { ToProxy } from '../../src/protocol/agent/proxy-link.ts';
import type { ProxyCredentials } from './proxy-credentials.ts';

type Secrets = Readonly<Record<string, DeliveredSecret>>;

export class Isolation {
  readonly #directory: string;
  readonly #credentials: CredentialFile;
  readonly #box = newBoxKeys();
  /** The last result of `reseal`, so that each version is sealed once. */
  #resealed = new Map<string, DeliveredSecret>();

  /** `directory`: the agent's. */
  constructor(directory: string, credentials: CredentialFile) {
    this.#directory = directory;
    this.#credentials = credentials;
  }

  /** For the attachment. `own`: the proxy's certificate; without one, it borrows the agent's (N4 of network.ts). */
  facts(own: ProxyCredentials['current']): Extract<ToProxy, { type: 'attach' }>['isolated'] {
    const current = own ?? this.#credentials.current;
    return {
      relayPort: readRelayPort(this.#directory),
      credentials: current && {
        certificates: current.certificates,
        privateKey: current.privateKey,
        authorities: current.authorities,
        box: this.#box,
      },
    };
  }

  reseal(secrets: Secrets): Secrets {
    const { current } = this.#credentials;
    if (current === undefined) return {};
    const entries = Object.entries(secrets).flatMap(([name, secret]) => {
      const known = this.#resealed.get(name);
      if (known?.version === secret.version) return [[name, known] as const];
      try {
        return [
          [
            name,
            { ...secret, key: passOnKey({ name, ...secret }, current.box, this.#box.publicKey) },
          ] as const,
        ];
      } catch {
        return []; // It is sealed to an earlier key of this agent. The leader sends it again.
      }
    });
    this.#resealed = new Map(entries);
    return Object.fromEntries(entries);
  }
}
