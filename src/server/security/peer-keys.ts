// Decides whether the key with which another peer connects is that of a member.
//
// Only a peer that follows a leader can tell. One that lags or has no leader may lack the keys of the very peers that must bring it up
// to date, so it relies on the CA. It may not know yet that it lags, so it never refuses its leader. A removed peer gains nothing from that which it does not have with the CA's key.

import { restrictsNodes } from '../../model/security/node-trust.ts';
import type { ControlPlane } from '../peer/control-plane.ts';

export function isStranger(
  peer: Pick<ControlPlane, 'view' | 'notReady' | 'freshness'>,
  name: string,
  key: string,
): boolean {
  const { view } = peer;
  return (
    restrictsNodes(view) &&
    view.security.credential('peer', name)?.key !== key &&
    peer.notReady().length === 0 &&
    peer.freshness().leader !== name
  );
}
