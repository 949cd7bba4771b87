// Finds and decrypts the secrets that a peer needs itself, such as the token of a DNS provider.

import { isOrionError } from '../../lib/errors.ts';
import { earlierSecret, isOwnName } from '../../model/security/own-secrets.ts';
import type { SecretUse } from '../../model/security/secret-uses.ts';
import type { SealedSecretRow } from '../../model/security/security.ts';
import { openSecret } from '../../platform/pki/secrets.ts';
import type { View } from '../state/view.ts';
import type { ClusterSecurity } from './cluster-security.ts';

/** U3 of secret-uses.ts: a name from a user never finds a key of the cluster. */
export function sealedFor(
  { security }: Pick<View, 'security'>,
  { secret, purpose, version }: SecretUse,
): SealedSecretRow | undefined {
  if (isOwnName(secret) && purpose !== 'certificate' && purpose !== 'files') return undefined;
  const current = security.secret(secret);
  if (version === undefined || version === current?.version) return current;
  return security.secret(earlierSecret(secret, version)) ?? current;
}

/** Undefined if there is none, or this peer lacks the key. */
export function openSealed(
  sealed: SealedSecretRow | undefined,
  { secrets }: Pick<ClusterSecurity, 'secrets'>,
  encoding?: 'base64',
): string | undefined {
  const opened = secrets.find(({ generation }) => generation === sealed?.generation);
  if (sealed === undefined || opened === undefined) return undefined;
  try {
    return openSecret(sealed.name, sealed, opened.keys.box).toString(encoding);
  } catch (error) {
    if (isOrionError(error, 'FORBIDDEN')) return undefined;
    throw error;
  }
}
