// Obtains credentials from the leader over the existing session, while an insecure cluster is being secured.

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { messageOf } from '../../src/lib/errors.ts';
import { newCredentials } from '../../src/platform/pki/credentials.ts';
import { NextKeys } from '../../src/platform/pki/next-keys.ts';
import { provedMachine, secretOfOffer } from '../../src/platform/pki/proved-machine.ts';
import type { AgentDown, AgentUp } from '../../src/protocol/agent/agent.ts';
import type { SharedParts } from '../shared-parts.ts';

interface EnrolmentOptions extends Pick<SharedParts, 'directory' | 'nodeId' | 'credentials' | 'log'> {
  readonly send: (message: AgentUp) => void;
  /** From then on, the agent uses only TLS. */
  readonly onEnrolled: () => void;
}

export class Enrolment {
  readonly #options: EnrolmentOptions;
  readonly #keys: NextKeys;

  constructor(options: EnrolmentOptions) {
    this.#options = options;
    this.#keys = new NextKeys(options.directory);
  }

  onMessage(message: Extract<AgentDown, { type: 'credentials.ask' | 'credentials' }>): void {
    const { credentials, log } = this.#options;
    if (credentials.current !== undefined) return;
    try {
      if (message.type === 'credentials.ask') this.#offer(message.nonce);
      else this.#take(message);
    } catch (error) {
      log({ error: messageOf(error) }, 'cannot obtain credentials');
    }
  }

  #offer(nonce: string): void {
    const { nodeId: name, send } = this.#options;
    const about = { role: 'agent' as const, name, addresses: [] };
    const machine = provedMachine(secretOfOffer(nonce), about, this.#keys.make());
    send({ type: 'credentials.offer', machine });
  }

  #take(message: Extract<AgentDown, { type: 'credentials' }>): void {
    const { credentials, onEnrolled, log } = this.#options;
    const keys = this.#keys.current;
    if (keys === undefined) return;
    if (!new X509Certificate(message.certificate).checkPrivateKey(createPrivateKey(keys.privateKey))) {
      throw new Error('the certificate is for another key');
    }
    credentials.replace(newCredentials(keys, message.certificate, message));
    this.#keys.forget();
    log({}, 'credentials received; using TLS from now on');
    onEnrolled();
  }
}
