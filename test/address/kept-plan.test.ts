// The leader's decisions about kept addresses, and what they mean for the verdict.

import { expect, test } from 'vitest';
import {
  type Demand,
  type Machine,
  planKept,
  wantedAddresses,
} from '../../src/features/address/kept-plan.ts';
import { addressObstacles } from '../../src/features/apps/control/addresses.ts';
import type { AddressStatus } from '../../src/model/network/address-schema.ts';
import type { Service } from '../../src/model/objects.ts';
import { adoptedLabel } from '../../src/model/volumes/conversion.ts';
import type { View } from '../../src/server/state/view.ts';

const address = '10.0.0.1';
const spec = { address, node: 'n1' };
const machine = (n: number, more: Partial<Machine> = {}): Machine => ({
  name: `n${n}`,
  address: `10.0.0.${n}`,
  state: 'ready',
  isLeaving: false,
  isDraining: false,
  isWitness: false,
  links: [{ address: `10.0.0.${n}`, mac: `mac-${n}`, isDefault: true }],
  reports: { [address]: { isHolding: false } },
  listening: [],
  ...more,
});
const saying = (report: object) => ({ reports: { [address]: { isHolding: false, ...report } } });
const dead = machine(1, { state: 'down', links: undefined, reports: {} });
const nothing: Demand = { named: new Set(), homes: new Set(), onHost: new Map() };
const home: AddressStatus = { state: 'home', standby: ['n2', 'n3'], problems: {}, macs: ['mac-1'] };
const active: AddressStatus = { ...home, state: 'active', holder: 'n2', standby: ['n3'] };

const wanted = (existing: object, machines: readonly Machine[], demand: Partial<Demand> = {}) =>
  Object.fromEntries(wantedAddresses(new Map(Object.entries(existing)), machines, { ...nothing, ...demand }));
const plan = (before: AddressStatus | undefined, ...machines: readonly Machine[]) =>
  planKept(spec, before, machines, nothing);

test('an adoption or a port keeps the address, also of the only machine, unless it was turned off', () => {
  expect(wanted({}, [machine(1)])).toEqual({});
  for (const demand of [{ homes: new Set(['n1']) }, { named: new Set([address, '172.17.0.1']) }]) {
    expect(wanted({}, [machine(1)], demand)).toEqual({ n1: spec });
    expect(wanted({ n1: { ...spec, off: true } }, [machine(1)], demand)).toEqual({
      n1: { ...spec, off: true },
    });
  }
});

test("the LAN's address is kept instead of a VPN's, and a further one while a port names it", () => {
  const links = [
    { address: '100.64.0.1', isDefault: false },
    { address, mac: 'mac-1', isDefault: true },
    { address: '10.0.0.53', mac: 'mac-1', isDefault: true },
  ];
  const machines = [machine(1, { address: '100.64.0.1', links })];
  const all = wanted({}, machines, { homes: new Set(['n1']), named: new Set(['10.0.0.53']) });
  expect(all).toEqual({ n1: spec, '10-0-0-53': { address: '10.0.0.53', node: 'n1' } });
  expect(wanted(all, [dead], { named: new Set(['10.0.0.53']) })).toEqual(all);
  expect(wanted(all, machines)).toEqual({ n1: spec });
  expect(planKept({ address: '100.64.0.1', node: 'n1' }, undefined, machines, nothing).state).toBe('off');
});

test('it follows a new lease of its node, outlives the node, and passes to a machine that replaces it', () => {
  expect(wanted({ n1: spec }, [machine(7, { name: 'n1' })])).toEqual({
    n1: { ...spec, address: '10.0.0.7' },
  });
  const links = [
    { address: '10.0.0.7', mac: 'wifi', isDefault: false },
    { address, mac: 'cable', isDefault: true },
  ];
  expect(wanted({ n1: { ...spec, address: '10.0.0.7' } }, [machine(1, { links })])).toEqual({ n1: spec });
  expect(wanted({ n1: spec }, [machine(2)])).toEqual({ n1: spec });
  expect(plan(home, machine(2))).toMatchObject({ holder: 'n2' });
  expect(wanted({ n1: spec }, [machine(1, { name: 'new' })])).toEqual({ new: { address, node: 'new' } });
});

test('a holder is named while the node shuts down or is silent, and never a witness', () => {
  const others = [machine(2, { isWitness: true }), machine(3, { isDraining: true }), machine(4)];
  expect(plan(undefined, machine(1), ...others)).toEqual({ ...home, standby: ['n4', 'n3'] });
  for (const more of [{ isLeaving: true }, { state: 'unknown' as const }])
    expect(plan(home, machine(1, more), ...others)).toMatchObject({ state: 'pending', holder: 'n4' });
  expect(plan(active, machine(1), machine(2), machine(3))).toEqual(home);
  expect(plan(home, machine(1, { isWitness: true }), machine(2)).state).toBe('off');
});

test('a holder stays through an election and a restart of its agent, and leaves for a cause', () => {
  expect(plan(active, dead, machine(2, { reports: {} }), machine(3, { reports: {} }))).toEqual(active);
  expect(plan(active, dead, machine(2, { state: 'unknown', reports: {} }), machine(3))).toEqual(active);
  for (const cause of [
    { state: 'down' as const },
    { isDraining: true },
    { isLeaving: true },
    saying({ problem: 'no' }),
  ])
    expect(plan(active, dead, machine(2, cause), machine(3))).toMatchObject({
      state: 'pending',
      holder: 'n3',
    });
});

test('a device is a rival unless it is the machine itself, or an earlier holder', () => {
  const rivalWith = (device: string) => plan(active, dead, machine(2, saying({ device })), machine(3)).rival;
  expect(['mac-1', 'mac-3', 'tv'].map(rivalWith)).toEqual([undefined, undefined, 'tv']);
  expect(plan(home, machine(1, saying({ device: 'tv' }))).rival).toBe('tv');
  expect(plan({ ...home, rival: 'tv' }, machine(1)).rival).toBeUndefined();
});

test("it remembers the services that have run on its node's network", () => {
  const onHost = new Map([
    ['house', undefined],
    ['adopted', 'n1'],
    ['other', undefined],
  ]);
  const before = planKept(spec, undefined, [machine(1, { listening: ['house'] })], { onHost });
  expect(planKept(spec, before, [machine(1)], { onHost }).services).toEqual(['adopted', 'house']);
});

test('an app survives only if another node would answer at the address that its clients call', () => {
  const obstacles = (bound: string | undefined, kept: object, status: Partial<AddressStatus>) => {
    const service = {
      metadata: { labels: { [adoptedLabel]: 'n1' } },
      spec: { ports: [{ name: 'web' }], publish: { web: { port: 80, address: bound } } },
    } as unknown as Service;
    const object = { metadata: { name: 'n1' }, spec: { ...spec, ...kept }, status: { ...home, ...status } };
    const view = { nodes: new Map(), table: () => new Map([['n1', object]]) } as unknown as View;
    return addressObstacles([service], 'n1', view).map(({ kind }) => kind);
  };
  const unable = { standby: [], problems: { n2: 'arping is missing' } };
  const off = { state: 'off' as const, standby: [] };
  expect(obstacles(address, {}, {})).toEqual([]);
  expect(obstacles(address, {}, { standby: [] })).toEqual(['pending']);
  expect(obstacles(address, {}, unable)).toEqual(['address']);
  expect(obstacles(address, { off: true }, off)).toEqual(['address']);
  expect(obstacles('2001:db8::1', {}, {})).toEqual(['address']);
  expect(obstacles(undefined, {}, unable)).toEqual(['address']);
  expect(obstacles(undefined, { off: true }, off)).toEqual([]);
});
