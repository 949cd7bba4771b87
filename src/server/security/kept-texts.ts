// Texts that the cluster seals for its own use, like service secrets (secrets.ts): every peer can decrypt
// them.

import type { OwnKey } from '../../model/security/own-secrets.ts';
import type { SealedSecret } from '../../model/security/security.ts';
import { sealSecretFor } from '../../platform/pki/secrets.ts';
import type { View } from '../state/view.ts';
import type { ClusterSecurity } from './cluster-security.ts';
import { openSealed } from './own-secret.ts';

export interface KeptTextsOptions {
  readonly view: Pick<View, 'security'>;
  readonly security: Pick<ClusterSecurity, 'secrets' | 'mode'>;
}

export class KeptTexts {
  readonly #options: KeptTextsOptions;

  constructor(options: KeptTextsOptions) {
    this.#options = options;
  }

  /** False unless the cluster is locked and this peer has its current keys. */
  get isReady(): boolean {
    const { view, security } = this.#options;
    const current = view.security.cluster?.secrets.at(-1)?.generation;
    return security.mode === 'locked' && security.secrets.at(-1)?.generation === current;
  }

  /** To be called while `isReady`. */
  seal(name: string, text: string): SealedSecret {
    const current = this.#options.security.secrets.at(-1);
    if (current === undefined) throw new Error('this peer has no keys of the cluster');
    const { generation, keys } = current;
    return sealSecretFor({ generation, publicKey: keys.box.publicKey }, name, Buffer.from(text));
  }

  /** Undefined if there is none of that name, or this peer lacks the key. */
  open(name: OwnKey): string | undefined {
    return openSealed(this.#options.view.security.secret(name), this.#options.security);
  }
}
