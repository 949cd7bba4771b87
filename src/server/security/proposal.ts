// Commands about the security of the cluster, as the parts of a peer propose them.

import { OrionError } from '../../lib/errors.ts';
import type { CommandBody, Origin } from '../../model/command.ts';
import type { ControlPlane } from '../peer/control-plane.ts';

/** Throws what the state refuses; BUSY where it has moved on: another machine joined, or there is another secret. */
export async function proposeSecurity(
  controlPlane: Pick<ControlPlane, 'propose'>,
  body: CommandBody,
  origin: Origin,
): Promise<void> {
  const { result } = await controlPlane.propose(body, origin);
  if (result.kind !== 'refused') return;
  throw new OrionError(result.code === 'STALE' ? 'BUSY' : result.code, result.message);
}
