// Seals the credentials of dashboard sessions, so that every peer can decrypt them and only peers can create
// them.

import { isOrionError, OrionError } from '../../lib/errors.ts';
import { derivedKey, seal, unseal } from '../../platform/pki/sealing.ts';

/** All methods throw BUSY until the peer has the keys of its cluster. */
export class SessionSeal {
  readonly #keys: () => readonly Uint8Array[];

  /** `keys`: the ones that are valid now; the last one seals. */
  constructor(keys: () => readonly Uint8Array[]) {
    this.#keys = keys;
  }

  seal(text: string, purpose: string): string {
    return seal(this.#newestKey(), Buffer.from(text), purpose);
  }

  /** In base64. It is the same on every peer, until the keys are rotated. */
  keyFor(purpose: string): string {
    return derivedKey(this.#newestKey(), purpose).toString('base64');
  }

  #newestKey(): Uint8Array {
    const key = this.#keys().at(-1);
    if (key === undefined) throw noKeys();
    return key;
  }

  /** Undefined unless this cluster sealed it for this purpose. */
  open(sealed: string, purpose: string): string | undefined {
    const keys = this.#keys();
    if (keys.length === 0) throw noKeys();
    for (const key of keys.toReversed()) {
      try {
        return unseal(key, sealed, purpose).toString();
      } catch (error) {
        if (!isOrionError(error, 'FORBIDDEN')) throw error;
      }
    }
    return undefined;
  }
}

const noKeys = (): OrionError =>
  new OrionError('BUSY', 'This peer does not have the keys of the cluster yet: ask another one.');
