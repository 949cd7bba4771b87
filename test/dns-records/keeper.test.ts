import { lookup } from 'node:dns';
import { expect, test } from 'vitest';
import {
  DnsRecordController,
  type DnsRecordControllerOptions,
} from '../../src/features/dns-records/controller.ts';
import { dnsRecordLimits } from '../../src/features/dns-records/limits.ts';
import { ProviderError } from '../../src/features/dns-records/provider.ts';
import { DnsZones } from '../../src/features/dns-records/zones.ts';
import { systemClock } from '../../src/lib/clock.ts';
import { dnsSetting } from '../../src/model/network/dns-zones.ts';
import type { Event } from '../../src/model/objects.ts';
import type { RowChange } from '../../src/server/state/view.ts';
import { MemoryProvider } from './memory-provider.ts';

const flush = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Two peers with one state and one zone. */
function cluster() {
  const provider = new MemoryProvider();
  const hosts = new Set(['shop.example.org']);
  const nodes = new Map([
    ['a', '10.0.0.1'],
    ['b', '10.0.0.2'],
  ]);
  const setting = {
    metadata: { name: dnsSetting, uid: 'u1' },
    spec: { data: '[{ zone: example.org, provider: cloudflare, secret: token }]' },
  };
  const events: string[] = [];
  const state = { nowMs: 0, term: 1, secretVersion: '1' };
  const view = {
    clusterId: 'c1',
    settings: { get: () => setting },
    nodes: {
      values: () =>
        [...nodes.values()].map((address) => ({
          spec: {},
          status: { state: 'ready', address, proxy: { port: 8060 } },
        })),
    },
    table: () => ({
      values: () => [...hosts].map((host) => ({ metadata: { uid: 'u1' }, spec: { host } })),
      get: () => ({ metadata: { resourceVersion: state.secretVersion } }),
    }),
  } as unknown as DnsRecordControllerOptions['view'];
  const zones = new DnsZones({ view, secret: () => 'token', lookup, clock: systemClock });
  const peer = (): DnsRecordController =>
    new DnsRecordController({
      view,
      zones: {
        all: zones.all,
        open: (_zone, { mayWrite }) => ({
          list: () => provider.list(),
          read: (name, type) => provider.read(name, type),
          change: async (before, after) => {
            mayWrite();
            await provider.change(before, after);
          },
        }),
      },
      leads: (term) => term === state.term,
      onEvent: ({ message }: Event['spec']) => events.push(message),
      log: () => undefined,
      nowMs: () => state.nowMs,
      random: () => 0,
    });
  const pass = async (keeper: DnsRecordController, ms: number): Promise<void> => {
    for (const end = state.nowMs + ms; state.nowMs < end; state.nowMs += 500) {
      keeper.tick();
      await flush();
    }
  };
  return { provider, hosts, nodes, events, state, peer, pass };
}

const routeChanged = [{ before: undefined, after: { kind: 'Route' } }] as unknown as readonly RowChange[];
const addressesOf = ({ sets }: MemoryProvider): unknown => sets.get('A shop.example.org')?.values;

test('records follow nodes and routes, and the next leader writes nothing again', async () => {
  const { provider, hosts, nodes, events, state, peer, pass } = cluster();
  const first = peer();
  first.start(1);
  await pass(first, dnsRecordLimits.dnsTakeOverMs);
  expect(provider.writes).toBe(0);
  await pass(first, 1_000);
  expect(addressesOf(provider)).toEqual(['10.0.0.1', '10.0.0.2']);
  expect(events).toEqual(['set record A of shop.example.org at cloudflare to 10.0.0.1, 10.0.0.2']);
  nodes.delete('a');
  first.onChanges(routeChanged);
  await pass(first, dnsRecordLimits.dnsSettleMs * 2);
  expect(addressesOf(provider)).toEqual(['10.0.0.2']);

  state.term = 2;
  first.stop();
  const second = peer();
  second.start(2);
  const { writes } = provider;
  await pass(second, dnsRecordLimits.dnsTakeOverMs * 2);
  expect(provider.writes).toBe(writes);
  provider.put({ name: 'shop.example.org', type: 'A', values: ['192.0.2.66'], ttlSeconds: 60 });
  await pass(second, dnsRecordLimits.dnsLookMs);
  expect(addressesOf(provider)).toEqual(['10.0.0.2']);
  hosts.clear();
  second.onChanges(routeChanged);
  await pass(second, dnsRecordLimits.dnsSettleMs * 2);
  expect(provider.sets.size).toBe(0);
});

test('a peer that does not lead any more writes nothing', async () => {
  const { provider, events, state, peer, pass } = cluster();
  const keeper = peer();
  keeper.start(1);
  state.term = 2; // It has not heard of it.
  await pass(keeper, dnsRecordLimits.dnsTakeOverMs * 3);
  expect([provider.writes, events]).toEqual([0, []]);
});

test('a failure is told once, and tried again when the provider permits, or at once with another secret', async () => {
  const { provider, events, state, peer, pass } = cluster();
  const keeper = peer();
  provider.failure = new ProviderError('RATE_LIMITED', 'asks for fewer requests', { retryAfterMs: 300_000 });
  let lists = 0;
  const list = provider.list.bind(provider);
  provider.list = () => {
    lists += 1;
    return list();
  };
  keeper.start(1);
  await pass(keeper, dnsRecordLimits.dnsTakeOverMs + 290_000);
  expect(lists).toBe(1);
  await pass(keeper, 20_000);
  expect(lists).toBe(2);
  expect(events).toEqual(['the records of example.org cannot be kept: asks for fewer requests']);
  provider.failure = undefined;
  state.secretVersion = '2';
  keeper.onChanges(routeChanged);
  await pass(keeper, 1_000);
  expect(addressesOf(provider)).toEqual(['10.0.0.1', '10.0.0.2']);
});

test('a host that the provider refuses delays no other one', async () => {
  const { provider, hosts, nodes, events, peer, pass } = cluster();
  hosts.add('a.example.org');
  const change = provider.change.bind(provider);
  provider.change = async (before, after) => {
    if (after?.name === '_orion.a.example.org') throw new ProviderError('INVALID', 'no such name');
    await change(before, after);
  };
  const keeper = peer();
  keeper.start(1);
  await pass(keeper, dnsRecordLimits.dnsTakeOverMs + 1_000);
  expect([...provider.sets.keys()]).toEqual(['TXT _orion.shop.example.org', 'A shop.example.org']);
  expect(events.at(-1)).toBe('the records of a.example.org cannot be kept: no such name');
  nodes.delete('a');
  keeper.onChanges(routeChanged);
  await pass(keeper, dnsRecordLimits.dnsSettleMs * 2);
  expect(addressesOf(provider)).toEqual(['10.0.0.2']);
});
