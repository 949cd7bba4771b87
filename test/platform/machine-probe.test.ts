// What counts as a response of a machine. test/hosts/hosts.test.ts has a silent one.

import { once } from 'node:events';
import { type AddressInfo, createServer, type LookupFunction } from 'node:net';
import { expect, test } from 'vitest';
import { probeMachine } from '../../src/platform/net/machine-probe.ts';

const hanging: LookupFunction = () => {};
const failing: LookupFunction = (_name, _options, callback) =>
  void setImmediate(callback, Object.assign(new Error('no DNS server'), { code: 'ETIMEDOUT' }), '');

test('a machine responds whether its port is open or closed', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const probe = { address: '127.0.0.1', port: (server.address() as AddressInfo).port, attempts: 50 };
  expect(await probeMachine(probe, hanging)).toBe('responds');
  server.close();
  expect(await probeMachine(probe, hanging)).toBe('responds');
});

test.each([hanging, failing])('a name that does not resolve is not silence (%#)', async (lookup) => {
  expect(await probeMachine({ address: 'pi.invalid', port: 1, attempts: 1 }, lookup)).toBe('failed');
});
