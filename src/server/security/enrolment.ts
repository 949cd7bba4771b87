// Enrols a peer while its cluster is being locked. The peer generates its keys, the cluster seals its secret
// for them in the state (locking.ts), and the peer uses that to sign its own certificate.
// E1. The keys are durable before any other peer learns them.
// E2. Progress is derived from the state and this peer's files, so it resumes after a restart.

import { createPublicKey } from 'node:crypto';
import { OrionError } from '../../lib/errors.ts';
import { recipientOf } from '../../model/security/security.ts';
import { certify } from '../../platform/pki/certify.ts';
import { openSecrets, openSigner } from '../../platform/pki/cluster-secret.ts';
import { type CredentialFile, newCredentials, trustOf } from '../../platform/pki/credentials.ts';
import type { Issue } from '../../platform/pki/issuing.ts';
import { NextKeys } from '../../platform/pki/next-keys.ts';
import { provedMachine, secretOfOffer } from '../../platform/pki/proved-machine.ts';
import { keyHashOf } from '../../platform/pki/public-key.ts';
import type { NewMachine } from '../../protocol/api/machines.ts';
import type { View } from '../state/view.ts';

export interface EnrolmentOptions {
  /** Id of this peer. */
  readonly peer: string;
  /** Its data directory. */
  readonly directory: string;
  readonly view: Pick<View, 'security'>;
  readonly credentials: CredentialFile;
  /** IP addresses of this machine, in a stable order. */
  readonly addresses: () => readonly string[];
  readonly wallMs: () => number;
  /** Default: in a separate process. */
  readonly issue?: Issue | undefined;
}

export class Enrolment {
  readonly #options: EnrolmentOptions;
  readonly #keys: NextKeys;

  constructor(options: EnrolmentOptions) {
    this.#options = options;
    this.#keys = new NextKeys(options.directory);
  }

  /** Its public keys, for the peer that locks the cluster. Throws CONFLICT when this peer has credentials. */
  offer(nonce: string): NewMachine {
    const { peer: name, credentials, addresses } = this.#options;
    if (credentials.current !== undefined) {
      throw new OrionError('CONFLICT', `The peer "${name}" has credentials already.`);
    }
    const about = { role: 'peer' as const, name, addresses: [...addresses()] };
    return provedMachine(secretOfOffer(nonce), about, this.#keys.make()); // E1
  }

  /** Takes the next step, if any. Returns whether this peer's credentials have changed. */
  async look(): Promise<boolean> {
    const { view, credentials } = this.#options;
    const { current } = credentials;
    if (current === undefined) return this.#enrol();
    if (current.isConverting !== true || view.security.cluster?.mode !== 'locked') return false;
    const { isConverting: _over, ...locked } = current;
    credentials.replace(locked);
    return true;
  }

  async #enrol(): Promise<boolean> {
    const { peer: name, view, credentials, addresses, wallMs, issue } = this.#options;
    const { cluster } = view.security;
    const keys = this.#keys.current;
    if (cluster === undefined || keys === undefined) return false;
    const key = keyHashOf(createPublicKey(keys.publicKey));
    if (view.security.credential('peer', name)?.key !== key) return false;
    const secret = openSecrets(cluster, recipientOf(name), keys.box).at(-1);
    const signer = secret && openSigner(secret, cluster);
    if (signer === undefined) return false;
    const identity = { role: 'peer', name } as const;
    const subject = { identity, publicKey: keys.publicKey, addresses: addresses() };
    const { certificate } = await certify(signer, subject, { nowMs: wallMs(), issue });
    credentials.replace({
      ...newCredentials(keys, certificate, trustOf(cluster)),
      ...(cluster.mode === 'converting' && { isConverting: true }),
    });
    this.#keys.forget();
    return true;
  }
}
