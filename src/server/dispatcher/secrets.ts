// Secrets for agents: each secret's key is sealed again to the agent's own key. The data passes through
// unchanged.

import { isOrionError } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import { fileKeyUse, type SecretUse, workloadUses } from '../../model/security/secret-uses.ts';
import type { SealedSecret } from '../../model/security/security.ts';
import { fileKeysOf } from '../../model/services/mounted-files.ts';
import { passOnKey } from '../../platform/pki/secrets.ts';
import type { Assigned, DeliveredSecret } from '../../protocol/agent/agent.ts';
import type { ClusterSecurity } from '../security/cluster-security.ts';
import { sealedFor } from '../security/own-secret.ts';
import type { View } from '../state/view.ts';

/** A secret for the agent of `node`; undefined if there is none of that name, or the agent has no box key. */
export type Deliver = (node: string, use: SecretUse, unstored?: SealedSecret) => DeliveredSecret | undefined;

/**
 * Adds the secrets that a replica uses, for the agent of `node`. An unavailable one is left out, and the
 * agent reports that.
 */
export type WithSecrets = (node: string, assigned: Assigned) => Assigned;

export function deliverer(options: {
  readonly view: Pick<View, 'security'>;
  readonly security: Pick<ClusterSecurity, 'secrets'>;
  readonly log: Log;
}): Deliver {
  const { view, security, log } = options;
  return (node, use, unstored) => {
    const sealed = unstored ?? sealedFor(view, use);
    const box = view.security.credential('agent', node)?.box;
    const opened = security.secrets.find(({ generation }) => generation === sealed?.generation);
    if (sealed === undefined || box === undefined || opened === undefined) return undefined;
    const { version, data } = sealed;
    try {
      return { version, data, key: passOnKey(sealed, opened.keys.box, box) };
    } catch (error) {
      if (!isOrionError(error, 'FORBIDDEN')) throw error;
      log({ secret: use.secret }, 'cannot decrypt a secret with the cluster keys: set it again');
      return undefined;
    }
  };
}

export const secretDelivery =
  (deliver: Deliver): WithSecrets =>
  (node, assigned) => {
    const { workload } = assigned;
    const uses = [...workloadUses(workload), ...fileKeysOf(workload).map(fileKeyUse)];
    if (uses.length === 0 || assigned.desired === 'stopped') return assigned;
    const secrets = uses.flatMap((use) => {
      const secret = deliver(node, use);
      return secret === undefined ? [] : [[use.secret, secret] as const];
    });
    return { ...assigned, secrets: Object.fromEntries(secrets) };
  };
