// The address that a node has without --address.

import { expect, test } from 'vitest';
import { addressOf } from '../../agent/fingerprint/node-facts.ts';

const addresses = ['2001:db8::7', '10.0.0.7'];

test.each([
  ['its own end of the connection', '10.0.0.9', '10.0.0.9'],
  ['an IPv4 address on a socket of both kinds', '::ffff:10.0.0.9', '10.0.0.9'],
  ['an IPv6 address', '2001:db8::9', '2001:db8::9'],
  ['an address of the network, where its leader is on this machine', '127.0.0.1', '10.0.0.7'],
  ['the same over IPv6', '::1', '10.0.0.7'],
])('%s', (_, localAddress, expected) => {
  expect(addressOf({ localAddress, hasOnlyLocalPeers: false }, addresses)).toBe(expected);
});

test('with all peers on this machine, or without a network, it is a loopback address', () => {
  expect(addressOf({ localAddress: '::1', hasOnlyLocalPeers: true }, addresses)).toBe('127.0.0.1');
  expect(addressOf({ localAddress: '127.0.0.1', hasOnlyLocalPeers: false }, [])).toBe('127.0.0.1');
});
