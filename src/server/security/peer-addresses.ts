// The IP addresses at which clients reach the peers. A new CA may sign for them, also if they are public.

import { isIP } from 'node:net';
import { addressOfUrl } from '../../lib/address.ts';
import { sharedAddressIn } from '../../model/network/shared-address.ts';
import type { ControlPlane } from '../peer/control-plane.ts';

export function peerAddressesOf(controlPlane: Pick<ControlPlane, 'view' | 'cluster'>): readonly string[] {
  const hosts = controlPlane
    .cluster()
    .peers.flatMap(({ api }) => (URL.canParse(api) ? addressOfUrl(api).host : []));
  return [...hosts, sharedAddressIn(controlPlane.view)?.spec.address ?? ''].filter(
    (host) => isIP(host) !== 0,
  );
}
