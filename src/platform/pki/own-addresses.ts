// The IP addresses of this machine that stand in the certificate of its peer, for browsers and programs that call it by one.

import { networkInterfaces } from 'node:os';
import { virtualInterface } from '../../lib/address.ts';
import { limits } from '../../lib/limits.ts';

/** IPv4 alone, beside `::1`: IPv6 addresses change by the day. In an order that stays. */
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
