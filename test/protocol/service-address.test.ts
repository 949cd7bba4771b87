// Each service has an address of its own, which every machine works out in the same way.

import { isIPv4 } from 'node:net';
import { expect, test } from 'vitest';
import { addressOfService } from '../../src/model/network/service-address.ts';

test('every name gives an address on loopback, above those that systems use', () => {
  const addresses = Array.from({ length: 5_000 }, (_, i) => addressOfService(`web-${i}`));
  for (const address of addresses) {
    expect(isIPv4(address)).toBe(true);
    const [first, second, , last] = address.split('.').map(Number);
    expect([first, (second ?? 0) >= 16, last === 0 || last === 255]).toEqual([127, true, false]);
  }
  expect(new Set(addresses).size).toBeGreaterThan(4_990);
  expect(addressOfService('web')).toBe(addressOfService('web'));
});
