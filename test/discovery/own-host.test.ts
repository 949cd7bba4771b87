// The address that a peer takes as its machine loses and gains others. The names of the devices mean nothing.

import { expect, test } from 'vitest';
import { discoveryLimits } from '../../src/platform/discovery/limits.ts';
import type { Attachment } from '../../src/platform/discovery/machine-addresses.ts';
import { OwnHost } from '../../src/platform/discovery/own-host.ts';

const on = (device: string, address: string, more: Partial<Attachment> = {}): Attachment => ({
  device,
  address,
  bits: 24,
  hasDefaultRoute: false,
  isTunnel: false,
  ...more,
});

const cable = on('a', '192.168.1.5', { hasDefaultRoute: true });
const leased = on('a', '192.168.1.77', { hasDefaultRoute: true });
const renumbered = on('a', '192.168.178.20');
const wifi = on('b', '192.168.1.6', { hasDefaultRoute: true });
const guestWifi = on('b', '192.168.9.6', { hasDefaultRoute: true });
const bridge = on('c', '10.89.0.1');
const vpn = on('d', '192.168.200.7', { bits: 16, isTunnel: true });
const lowest = on('a', '192.168.1.1');
const overlappingBridge = on('c', '192.168.0.1', { bits: 20 });
const withPeer = on('e', '172.20.0.9');

/** What the machine has, and the expected choice. */
type Step = readonly [has: readonly Attachment[], chosen?: Attachment] | 'much later';

test.each<[string, readonly Step[]]>([
  ['waits out a flap', [[[cable], cable], [[guestWifi, bridge, vpn]], [[guestWifi, cable], cable]]],
  ['takes no bridge and no VPN', [[[bridge, vpn]], [[cable], cable], 'much later', [[bridge, vpn]]]],
  [
    'uses Wi-Fi in the same LAN, and returns',
    [
      [[wifi], wifi],
      [[wifi, cable], cable],
    ],
  ],
  [
    'returns to the cable with a new lease',
    [
      [[wifi], wifi],
      [[leased, wifi], leased],
    ],
  ],
  [
    'follows its device to a new range',
    [
      [[cable], cable],
      [[guestWifi, renumbered], renumbered],
    ],
  ],
  ['prefers the network of a peer to the default route', [[[guestWifi, withPeer], withPeer]]],
  [
    'ignores a further address',
    [
      [[leased], leased],
      [[on('a', '192.168.1.3'), leased], leased],
    ],
  ],
  ['starts at the first address of its network, without a router', [[[bridge, vpn, lowest], lowest]]],
  [
    'avoids a bridge that overlaps its network',
    [[[overlappingBridge, renumbered], renumbered], [[cable], cable], [[overlappingBridge]]],
  ],
  ['guesses at its start', [[[bridge, renumbered], renumbered]]],
  [
    'guesses after a long wait, and corrects that',
    [[[cable], cable], 'much later', [[guestWifi], guestWifi], [[guestWifi, renumbered], renumbered]],
  ],
])('a peer %s', async (_, steps) => {
  let has: readonly Attachment[] = [];
  let nowMs = 0;
  const host = new OwnHost(cable.address, {
    attachments: () => has,
    has: async () => false,
    monotonicMs: () => nowMs,
  });
  for (const step of steps) {
    if (step === 'much later') {
      nowMs += discoveryLimits.ownAddressPatienceMs;
      continue;
    }
    [has] = step;
    // Release 0.3.0 may have left the address of a bridge in the member list.
    expect(await host.choose(['pi-2.local', '172.20.0.3', bridge.address])).toBe(step[1]?.address);
  }
});
