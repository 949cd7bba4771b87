// An agent's decisions about the address of another node. test/apps/kept-addresses.test.ts runs them against real kernels.

import { expect, test } from 'vitest';
import { Keeper } from '../../agent/address/keeper.ts';
import { holderLimits, keeperLimits } from '../../agent/address/limits.ts';
import { Rivals } from '../../agent/address/rivals.ts';
import type { KeptRow } from '../../src/model/network/address-schema.ts';

function setUp(kernel: 'clear' | 'standing by' | 'holding' = 'clear') {
  const world = {
    nowMs: 0,
    kernel,
    device: undefined as string | undefined,
    isProbed: false,
    announcements: 0,
  };
  const keeper = new Keeper({
    nodeId: 'b',
    open: async () => ({
      link: { device: 'eth0', address: '10.0.0.2', netmask: '255.255.255.0' },
      isLinkIntact: () => true,
      ask: async () => world.device,
      hasLease: async () => world.kernel === 'holding',
      isProbed: async () => world.isProbed,
      standBy: async () => void (world.kernel = 'standing by'),
      hold: async () => void (world.kernel = 'holding'),
      announce: async () => void (world.announcements += 1),
    }),
    clear: async () => void (world.kernel = 'clear'),
    onChange: () => {},
    nowMs: () => world.nowMs,
    fraction: () => 0,
    log: () => {},
  });
  const step = async (more: Partial<KeptRow> = {}) => {
    const row = {
      address: '10.0.0.1',
      node: 'a',
      alias: '',
      state: 'pending' as const,
      holder: 'b',
      services: [],
    };
    await keeper.step({ ...row, ...more }, new AbortController().signal);
    return world.kernel;
  };
  return { world, keeper, step };
}

test('a named node takes the address once no device has it, announces it once, and gives way', async () => {
  const { world, keeper, step } = setUp();
  world.device = 'owner';
  expect(await step()).toBe('standing by');
  world.device = undefined;
  expect([await step(), await step(), world.announcements]).toEqual(['holding', 'holding', 1]);
  world.device = 'tv';
  expect(await step()).toBe('standing by');
  expect(keeper.report).toEqual({ isHolding: false, device: 'tv' });
});

test('it does not disturb a machine that is probing for duplicates', async () => {
  const { world, step } = setUp();
  world.isProbed = true;
  expect([await step(), world.announcements]).toEqual(['standing by', 0]);
});

test('a former holder passes packets on for a while, and then leaves nothing', async () => {
  const { world, step } = setUp();
  await step();
  expect([await step({ holder: 'c' }), await step({ holder: 'c' })]).toEqual(['standing by', 'standing by']);
  world.nowMs += keeperLimits.passingMs;
  expect(await step({ holder: 'c' })).toBe('clear');
});

test('a restarted agent continues with its lease if it is still named, and clears it otherwise', async () => {
  const { world, keeper, step } = setUp('holding');
  expect([await step(), world.announcements]).toEqual(['holding', 0]);
  await keeper.leave(true);
  expect(world.kernel).toBe('holding');
  expect(await setUp('holding').step({ holder: 'c' })).toBe('clear');
});

test('a node that does not hear the owner is no standby', async () => {
  const { world, keeper, step } = setUp();
  await step({ state: 'home', holder: undefined });
  expect(keeper.report?.problem).toBe('it gets no ARP reply from 10.0.0.1');
  world.device = 'owner';
  await step({ state: 'home', holder: undefined });
  expect([keeper.report?.problem, keeper.lan]).toEqual([undefined, '10.0.0.2']);
});

test('a rival counts, and ceases to, after two equal results, and is asked for rarely', async () => {
  const replies = ['tv', undefined, 'tv', 'tv', undefined, 'tv', undefined, undefined];
  let nowMs = 0;
  const rivals = new Rivals(
    async () => replies.shift(),
    () => nowMs,
  );
  const seen: (string | undefined)[] = [];
  for (; replies.length > 0; nowMs += holderLimits.rivalCheckMs) {
    await rivals.check();
    await rivals.check();
    seen.push(rivals.device);
  }
  expect(seen).toEqual([undefined, undefined, undefined, 'tv', 'tv', 'tv', 'tv', undefined]);
});
