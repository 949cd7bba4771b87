// Service secrets that the cluster itself uses, such as tokens of DNS providers. They are decrypted on the
// leader.

import { isOrionError } from '../../lib/errors.ts';
import { openSecret } from '../../platform/pki/secrets.ts';
import type { View } from '../state/view.ts';
import type { ClusterSecurity } from './cluster-security.ts';

/** Undefined if there is none, or this peer lacks the key. */
export function openOwnSecret(
  name: string,
  {
    view,
    security,
  }: { readonly view: Pick<View, 'security'>; readonly security: Pick<ClusterSecurity, 'secrets'> },
): Buffer | undefined {
  const sealed = view.security.secret(name);
  const opened = security.secrets.find(({ generation }) => generation === sealed?.generation);
  if (sealed === undefined || opened === undefined) return undefined;
  try {
    return openSecret(name, sealed, opened.keys.box);
  } catch (error) {
    if (isOrionError(error, 'FORBIDDEN')) return undefined;
    throw error;
  }
}
