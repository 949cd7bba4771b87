// Linearizable reads of orion and etcd, measured in turn: lists of 100 and 10,000 objects through the leader, then single
// objects through the leader and a follower. Values have 256 characters. orion keeps the JSON of listed objects for a while,
// so the first list of the 10,000 has a row of its own.

import { json, text } from 'node:stream/consumers';
import { assert, present } from '../src/lib/assert.ts';
import type { Setting } from '../src/model/objects.ts';
import type { List } from '../src/protocol/api/api.ts';
import { Comparison, type Figures, percentiles } from './comparison.ts';
import { runLoad } from './run-load.ts';
import { ask, cpuMicros, exchange, type Store, withStores } from './stores.ts';
import { keyCount, valueOf } from './target.ts';

const few = 100;
const many = 10_000;
const pageLimit = 500;
const connectionCounts = [1, 16, 64];
const writtenAtOnce = 128;
const warmupMs = 200;
const runMs = 800;
const listWarmupMs = 300;

type Role = 'leader' | 'follower';
const roles: readonly Role[] = ['leader', 'follower'];

export async function benchReads(): Promise<void> {
  await withStores(async (stores) => {
    const comparison = new Comparison();
    await Promise.all(stores.map((store) => fill(store, { from: 0, to: few })));
    for (const store of stores) comparison.add(`list of ${few}`, store.name, await measureLists(store, few));
    await Promise.all(stores.map((store) => fill(store, { from: few, to: many })));
    const orion = present(stores[0], 'orion comes first');
    await heldMs(orion);
    for (const store of stores)
      comparison.add(`first list of ${many}`, store.name, await repeat(store, 0, whole));
    for (const store of stores)
      comparison.add(`list of ${many}`, store.name, await measureLists(store, many));
    comparison.add(`list of ${many} in pages`, orion.name, await repeat(orion, listWarmupMs, pages));
    const held = await heldMs(orion);
    for (const role of roles) {
      await Promise.all(stores.map((store) => measureGets(store, role, 16))); // Warms the code up.
      for (const connections of connectionCounts) {
        for (const store of stores) {
          const name = `get, ${role}, ${connections} at once`;
          comparison.add(name, store.name, await measureGets(store, role, connections));
        }
      }
    }
    comparison.print('reads', 'READS');
    process.stdout.write(
      `${JSON.stringify({ bench: 'reads', case: `lists of ${many}`, loopHeldMs: held })}\n`,
    );
  });
}

/** Writes the objects `[from, to)`. */
async function fill(
  store: Store,
  { from, to }: { readonly from: number; readonly to: number },
): Promise<void> {
  const { leader } = await store.members();
  for (let first = from; first < to; first += writtenAtOnce) {
    const numbers = Array.from({ length: Math.min(writtenAtOnce, to - first) }, (_, i) => first + i);
    const requests = store.putAll(numbers.map((i) => [`bench-${i}`, valueOf(i)]));
    await Promise.all(requests.map((request) => exchange(leader, request)));
  }
}

/** Until its last byte, without parsing it. */
const whole = (store: Store, port: number): Promise<void> => exchange(port, store.list);

/** Of orion. Each page is parsed, to find the next. */
async function pages(store: Store, port: number): Promise<void> {
  let count = 0;
  let next: string | undefined;
  do {
    const path = `${store.list.path}?limit=${pageLimit}${next === undefined ? '' : `&continue=${next}`}`;
    const page = (await json(await ask(port, { ...store.list, path }))) as List<Setting>;
    count += page.items.length;
    next = page.continue;
  } while (next !== undefined);
  assert(count === many, 'every object is on one page');
}

async function measureLists(store: Store, size: number): Promise<Figures> {
  const { leader } = await store.members();
  const list = (await json(await ask(leader, store.list))) as Record<string, readonly unknown[]>;
  assert(list[store.items]?.length === size, 'every object is in the list');
  await repeat(store, listWarmupMs, whole);
  return repeat(store, runMs, whole);
}

/** One `read` through the leader after the other for `ms`, and at least one. */
async function repeat(store: Store, ms: number, read: typeof whole): Promise<Figures> {
  const { leader } = await store.members();
  const delaysMs: number[] = [];
  const cpuBefore = cpuMicros(store);
  const beganMs = performance.now();
  do {
    const sentMs = performance.now();
    await read(store, leader);
    delaysMs.push(performance.now() - sentMs);
  } while (performance.now() < beganMs + ms);
  return {
    perSecond: (delaysMs.length * 1_000) / (performance.now() - beganMs),
    cpuMicros: (cpuMicros(store) - cpuBefore) / delaysMs.length,
    ...percentiles(delaysMs),
  };
}

/** The longest that the event loop of orion's leader was held since the last call, a timer of 10 ms included. */
async function heldMs(orion: Store): Promise<number> {
  const { leader } = await orion.members();
  const page = await text(await ask(leader, { method: 'GET', path: '/metrics', body: '' }));
  const seconds = /^orion_nodejs_eventloop_lag_max_seconds(?:\{[^}]*\})? ([\d.e+-]+)$/m.exec(page)?.[1];
  return Math.round(Number(present(seconds, 'a peer measures its event loop')) * 1_000);
}

async function measureGets(store: Store, role: Role, connections: number): Promise<Figures> {
  const { leader, followers } = await store.members();
  const port = role === 'leader' ? leader : present(followers[0], 'there are followers');
  const target = {
    members: async () => ({ leader: port, followers: [] }),
    write: (i: number) => store.get(`bench-${i % keyCount}`),
  };
  const cpuBefore = cpuMicros(store);
  const result = await runLoad(target, { connections, warmupMs, runMs, values: 1 });
  const { writesPerSecond: perSecond, p50Ms, p99Ms, refused } = result;
  if (Object.keys(refused).length > 0)
    process.stderr.write(`${store.name} refused ${JSON.stringify(refused)}\n`);
  // The load generator does not count its warm-up; the same rate is assumed for it.
  const reads = (perSecond * (warmupMs + runMs)) / 1_000;
  return { perSecond, p50Ms, p99Ms, cpuMicros: (cpuMicros(store) - cpuBefore) / reads };
}
