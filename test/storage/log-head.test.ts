// The first entries of a cluster that began below the floor are cut off at the first start, and nothing else is.

import { expect, test } from 'vitest';
import { asIndex, asTerm } from '../../raft/types.ts';
import { commands, configuration, genesis, genesisEntry, persistOf, someStore } from './log-fixtures.ts';
import { contentOf, openOn } from './log-model.ts';
import { SimDisk } from './sim-disk.ts';

const floor = 5;
const hardState = { term: asTerm(2), vote: someStore };
const later = [
  ...commands(2, 5, { bytes: 700 }),
  configuration(5, 1),
  ...commands(6, 14, { term: 2, bytes: 700 }),
];

/** The log of an earlier release, over several segments. `level`: that of its genesis. */
async function writtenDisk(level?: number): Promise<SimDisk> {
  const disk = new SimDisk(1);
  const log = await openOn(disk, 1);
  const first = { ...genesisEntry, payload: { kind: 'genesis', genesis: { ...genesis, level } } } as const;
  await log.persist(persistOf({ hardState, entries: [first] }));
  for (const entry of later) await log.persist(persistOf({ entries: [entry] }));
  await log.close();
  return disk;
}

function start(disk: SimDisk, applied: number): ReturnType<typeof openOn> {
  const snapshot = { index: asIndex(applied), term: asTerm(2), time: 0, configuration: undefined };
  return openOn(disk, 1, { floor, state: { snapshot, installed: false } });
}

async function expectCutAt(disk: SimDisk, applied: number): Promise<void> {
  const log = await start(disk, applied);
  expect(log.restored).toMatchObject({
    impaired: false,
    genesis: { clusterId: genesis.clusterId },
    base: { configuration: { index: 5 } },
  });
  expect(await contentOf(log)).toMatchObject({
    hardState,
    base: { index: applied },
    entries: later.filter(({ index }) => index > applied),
  });
  await log.close();
}

test.each([7, 13])('the log is cut at the applied index %i, and keeps every later entry', async (applied) => {
  const disk = await writtenDisk();
  await expectCutAt(disk, applied);
  await expectCutAt(disk, applied);
});

test('the log of a cluster that began at the floor stays whole', async () => {
  const log = await start(await writtenDisk(floor), 7);
  expect(log.base).toBe(0);
});

test.each(['kept', 'lost', 'reordered', 'torn'] as const)(
  'a power cut at any operation of the cut, unsynced writes %s, loses no later entry',
  async (fate) => {
    const whole = await writtenDisk();
    const before = whole.operations;
    await start(whole, 7);
    const operations = whole.operations - before;
    expect(operations).toBeGreaterThan(10);
    for (let at = 1; at <= operations; at += 1) {
      const disk = await writtenDisk();
      disk.crashAfter(at);
      await start(disk, 7).catch((error: unknown) => {
        if (!disk.isCrashed) throw error;
      });
      disk.reboot(fate);
      await expectCutAt(disk, 7);
    }
  },
);
