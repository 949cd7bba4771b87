// A peer's view of cluster security: the mode, the secrets decrypted with its own key, and the signing CA.
// C1. It is derived from the current state and credentials, so it needs no change notifications.
// C2. A peer with credentials is secure from its start, even before its state says so. While the cluster is
//     being locked, its credentials record that, because it must first reach peers that may support only
//     plain text.

import { isOrionError } from '../../lib/errors.ts';
import { recipientOf, type SecurityRow } from '../../model/security/security.ts';
import type { Signer } from '../../platform/pki/certify.ts';
import { type OpenSecret, openSecrets, openSigner } from '../../platform/pki/cluster-secret.ts';
import type { CredentialFile, Credentials } from '../../platform/pki/credentials.ts';
import type { View } from '../state/view.ts';

export interface ClusterSecurityOptions {
  readonly view: Pick<View, 'security'>;
  readonly credentials: Pick<CredentialFile, 'current'>;
  /** Id of this peer. */
  readonly peer: string;
}

interface Opened {
  readonly cluster: SecurityRow;
  readonly credentials: Credentials;
  readonly secrets: readonly OpenSecret[];
  /** Decrypted at its first use. */
  signer?: Signer | undefined;
}

export class ClusterSecurity {
  readonly #options: ClusterSecurityOptions;
  #opened: Opened | undefined;

  constructor(options: ClusterSecurityOptions) {
    this.#options = options;
  }

  /** A peer with credentials is secure from its start, even before its state says so (C2). */
  get mode(): 'open' | SecurityRow['mode'] {
    const { view, credentials } = this.#options;
    const { current } = credentials;
    const before = current?.isConverting === true ? 'converting' : 'locked';
    return view.security.cluster?.mode ?? (current === undefined ? 'open' : before);
  }

  /**
   * The secrets in use, the current one last. Empty in an insecure cluster, and until this peer's state has
   * them.
   */
  get secrets(): readonly OpenSecret[] {
    const { view, credentials, peer } = this.#options;
    const { cluster } = view.security;
    const { current } = credentials;
    if (cluster === undefined || current === undefined) return [];
    if (this.#opened?.cluster !== cluster || this.#opened.credentials !== current) {
      this.#opened = { cluster, credentials: current, secrets: opened(cluster, peer, current) };
    }
    return this.#opened.secrets;
  }

  /** The public keys that verify access tokens, as PEM. */
  get tokenKeys(): string[] {
    return this.secrets.map(({ keys }) =>
      keys.token.publicKey.export({ type: 'spki', format: 'pem' }).toString(),
    );
  }

  /** The current signing CA; undefined while this peer lacks the current secret. */
  get signer(): Signer | undefined {
    const secret = this.secrets.at(-1);
    if (this.#opened === undefined || secret === undefined) return undefined;
    const { cluster } = this.#opened;
    if (secret.generation !== cluster.secrets.at(-1)?.generation) return undefined;
    return (this.#opened.signer ??= openSigner(secret, cluster));
  }
}

/** Empty while the state predates this peer's rejoining with another key. */
function opened(cluster: SecurityRow, peer: string, { box }: Credentials): readonly OpenSecret[] {
  try {
    return openSecrets(cluster, recipientOf(peer), box);
  } catch (error) {
    if (isOrionError(error, 'FORBIDDEN')) return [];
    throw error;
  }
}
