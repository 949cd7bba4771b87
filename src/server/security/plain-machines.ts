// The machines that still use plain text while a cluster is being locked, and would be cut off if it finished
// now.

import type { MachineRole } from '../../model/security/security.ts';
import type { SecurityResponse } from '../../protocol/api/machines.ts';
import type { ControlPlane, PeerView } from '../peer/control-plane.ts';
import type { View } from '../state/view.ts';

type Plain = Pick<SecurityResponse['plain'][number], 'reason' | 'isComing'>;

const soon: Plain = { reason: 'gets its certificate within seconds', isComing: true };
const isOff: Plain = { reason: 'is off', isComing: false };

/** It has no credentials, or does not use them yet. */
export function speaksPlain({ security }: Pick<View, 'security'>, role: MachineRole, name: string): boolean {
  const row = security.credential(role, name);
  return row === undefined || row.isWaiting === true;
}

/** `self`: id of the peer that asks. */
export const isHere = ({ id, level }: Pick<PeerView, 'id' | 'level'>, self: string): boolean =>
  id === self || (level ?? null) !== null;

/** Empty unless the cluster is being locked. */
export function plainMachines(
  controlPlane: Pick<ControlPlane, 'view' | 'cluster'>,
): SecurityResponse['plain'] {
  const { view } = controlPlane;
  if (view.security.cluster?.mode !== 'converting') return [];
  const { self, peers } = controlPlane.cluster();
  const plain: SecurityResponse['plain'][number][] = [];
  for (const peer of peers) {
    const name = peer.id;
    if (speaksPlain(view, 'peer', name)) {
      plain.push({ role: 'peer', name, ...(isHere(peer, self) ? soon : isOff) });
    }
  }
  for (const node of view.nodes.values()) {
    const { name } = node.metadata;
    if (speaksPlain(view, 'agent', name))
      plain.push({ role: 'agent', name, ...(node.status.state === 'down' ? isOff : soon) });
  }
  return plain;
}
