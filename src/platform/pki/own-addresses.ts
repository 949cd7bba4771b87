// The IP addresses in a peer's certificate, for clients that connect by address.

import { networkInterfaces } from 'node:os';
import { virtualInterface } from '../../lib/address.ts';
import { limits } from '../../lib/limits.ts';

/** Only IPv4 and `::1`, because IPv6 addresses change daily. The order is stable. */
export function ownAddresses(): readonly string[] {
  const found = Object.entries(networkInterfaces()).flatMap(([name, addresses = []]) =>
    virtualInterface.test(name)
      ? []
      : addresses
          .filter(({ family, address }) => family === 'IPv4' && !address.startsWith('169.254.'))
          .map(({ address }) => address),
  );
  return [...new Set(['127.0.0.1', '::1', ...found.sort()])].slice(0, limits.certificateAddressesMax);
}
