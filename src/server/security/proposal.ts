// Proposes commands about the security of the cluster.

import { OrionError } from '../../lib/errors.ts';
import type { CommandBody, Origin } from '../../model/command.ts';
import type { ControlPlane } from '../peer/control-plane.ts';

/**
 * Throws the state's refusal, or BUSY if the state has moved on: another machine joined, or the secret
 * changed.
 */
export async function proposeSecurity(
  controlPlane: Pick<ControlPlane, 'propose'>,
  body: CommandBody,
  origin: Origin,
): Promise<void> {
  const { result } = await controlPlane.propose(body, origin);
  if (result.kind !== 'refused') return;
  throw new OrionError(result.code === 'STALE' ? 'BUSY' : result.code, result.message);
}
