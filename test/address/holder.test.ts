// An agent's decisions about the shared address. test/hosts and test/chaos run them against real kernels.

import { expect, test } from 'vitest';
import { Holder, type Orders } from '../../agent/address/holder.ts';
import { linkFor } from '../../agent/address/link.ts';
import { addressSpecSchema } from '../../src/model/network/address-schema.ts';
import { sharedLabel } from '../../src/platform/net/interfaces.ts';

function setUp(more: object = {}) {
  const world = {
    nowMs: 0,
    isPresent: false,
    isBusy: false,
    replying: new Set(['router']),
    announcements: 0,
  };
  const holder = new Holder({
    nodeId: 'a',
    nowMs: () => world.nowMs,
    fraction: () => 0,
    log: () => {},
    machine: {
      isPresent: () => world.isPresent,
      neighbours: () => ['router', 'node'],
      ask: async (target) => (world.replying.has(target) ? 'mac' : undefined),
      add: async () => void (world.isPresent = true),
      renew: async () => void (world.isPresent = true),
      remove: async () => void (world.isPresent = false),
      announce: () => void (world.announcements += 1),
      startFinishing: async () => true,
      hasConnections: async () => world.isBusy,
      endHandover: async () => {},
      ...more,
    },
  });
  /** Whether the machine has the address after each step, as a text of 0 and 1. */
  const steps = async (count: number, isConfirmed: boolean, changes: Partial<Orders['row']> = {}) => {
    const row = {
      address: 'shared',
      specId: '',
      state: 'active' as const,
      holder: 'a',
      standby: [],
      ...changes,
    };
    let seen = '';
    while (seen.length < count) {
      world.nowMs += 1_000;
      await holder.step({ row, isConfirmed, nodes: () => new Map() });
      seen += Number(world.isPresent);
    }
    return seen;
  };
  return { world, holder, steps };
}

test('a node that is not named never takes a vacant address', async () => {
  expect(await setUp().steps(30, false, { holder: 'b' })).toMatch(/^0+$/);
});

test('of two holders, the one without a leader gives way, and one lost reply does not bring it back', async () => {
  const { world, steps } = setUp();
  world.replying.add('shared');
  expect(await steps(2, true)).toBe('11');
  for (let round = 0; round < 10; round += 1) {
    world.replying.add('shared');
    expect(await steps(1, false)).toBe('0');
    world.replying.delete('shared');
    expect(await steps(2, false)).toBe('00');
  }
});

test('without a leader, the holder keeps the address while any neighbour replies, and takes it again later', async () => {
  const { world, steps } = setUp();
  await steps(1, true);
  world.replying = new Set(['node']);
  expect(await steps(30, false)).toMatch(/^1+$/);
  world.replying.clear();
  expect(await steps(30, false)).toMatch(/^1+0+$/);
  world.replying.add('router');
  expect(await steps(30, false)).toMatch(/^0{7,}1+$/);
});

test('an agent that was frozen does not renew the expired address', async () => {
  const { world, steps } = setUp();
  await steps(1, true);
  world.isPresent = false;
  expect(await steps(3, false)).toBe('000');
});

test('a node that fails to add the address does not report it as held', async () => {
  const { holder, steps } = setUp({ add: () => Promise.reject(new Error('ip failed')) });
  await expect(steps(1, true)).rejects.toThrow('ip failed');
  expect(holder.role).toBe('none');
});

test('a restarted agent adopts the address without a leader', async () => {
  const { world, holder, steps } = setUp();
  world.isPresent = true;
  await holder.adopt(true);
  await steps(1, false);
  expect([holder.role, world.announcements]).toEqual(['holding', 1]);
});

test('in a planned move, the holder waits for its successor, then for its connections, up to a limit', async () => {
  const { world, holder, steps } = setUp();
  await steps(1, true);
  const move = { holder: 'b', previous: 'a' };
  world.isBusy = true;
  expect(await steps(3, true, { ...move, state: 'pending' })).toBe('111');
  expect(await steps(20, true, move)).toMatch(/^0+$/);
  expect([holder.role, world.announcements]).toEqual(['finishing', 1]);
  await steps(11, true, move);
  expect(holder.role).toBe('none');
});

const entry = (address: string) => [
  { address, netmask: '255.255.255.0', family: 'IPv4' as const, mac: '', internal: false, cidr: null },
];
const interfaces = { lan0: entry('192.168.1.5'), wifi0: entry('192.168.1.6'), 'lan1:1': entry('10.0.0.5') };

test('the interface is one in the network of the address', () => {
  expect(linkFor({ address: '10.0.0.9' }, interfaces).device).toBe('lan1');
  expect(linkFor({ address: '192.168.1.9', interface: 'wifi0' }, interfaces).address).toBe('192.168.1.6');
});

test.each([
  [{ address: '192.168.2.9' }, /no interface .* 192\.168\.2\.9 .* 192\.168\.1\.5 on lan0/],
  [{ address: '10.0.0.9', interface: 'lan0' }, 'no interface lan0 is in'],
  [{ address: '192.168.1.255' }, 'network or broadcast address'],
  [{ address: '192.168.1.0' }, 'network or broadcast address'],
  [{ address: '192.168.1.6' }, 'an address of this machine'],
])('a node cannot hold %j', (spec, message) => {
  expect(() => linkFor(spec, interfaces)).toThrow(message);
});

test.each([
  { address: '192.168.1.10/24' },
  { address: 'fd00::1' },
  { address: '127.0.0.2' },
  { address: '224.0.0.1' },
  { address: '10.0.0.9', interface: '-x' },
  { address: '10.0.0.9', interface: 'a" b' },
])('%j is invalid', (spec) => {
  expect(addressSpecSchema.safeParse(spec).success).toBe(false);
});

test('the label fits the limit of the kernel', () => {
  expect(['eth0', 'enx001122334455'].map(sharedLabel)).toEqual(['eth0:orion', 'enx001122:orion']);
});
