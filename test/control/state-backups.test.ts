// When the state is backed up, and what a failure leaves behind.

import { randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { BackupFiles } from '../../src/features/state-backups/files.ts';
import { coversLaterVolumes } from '../../src/features/state-backups/schedule.ts';
import { BackupWorker } from '../../src/features/state-backups/worker.ts';
import { systemClock } from '../../src/lib/clock.ts';
import type { CommandBody } from '../../src/model/command.ts';
import type { Backup } from '../../src/model/objects.ts';
import { newestFirst } from '../../src/model/state-backups.ts';
import { sealBackup, unsealBackup } from '../../src/platform/pki/sealed-backup.ts';
import { newBoxKeys } from '../../src/platform/pki/sealing.ts';
import type { Applied, ClusterView } from '../../src/server/peer/control-plane.ts';
import { BackupWorld, manifest, nas, secret } from './backup-world.ts';
import type { CopyWorld } from './copy-world.ts';

let world: CopyWorld;
let worker: BackupWorker;
let isFailing: boolean;
let bytes: number;

const propose = async (body: CommandBody): Promise<Applied> => ({ index: 0, result: world.run(body) });
const backups = (): readonly Backup[] => newestFirst(world.facts.view.table('backup').values());

function restart(): void {
  worker = new BackupWorker({
    id: 'p1',
    peer: {
      view: world.facts.view,
      cluster: () => ({ peers: [{ id: 'p1', voter: true }] }) as unknown as ClusterView,
      controlTerm: () => 1,
      propose,
      proposeAsLeader: (_term, body) => propose(body),
      readBarrier: async () => {},
    },
    clock: { wallMs: () => world.lab.time, monotonicMs: () => world.lab.time },
    store: () => (isFailing ? Promise.reject(new Error('no space')) : Promise.resolve({ bytes })),
    signal: new AbortController().signal,
    onError: (error) => expect(error).toEqual(new Error('no space')),
  });
}

/** Returns the number of entries that were written. */
async function pass(hours: number): Promise<number> {
  const before = world.facts.view.appliedIndex;
  world.lab.time += hours * 3_600_000;
  await worker.wake();
  return world.facts.view.appliedIndex - before;
}

beforeEach(async () => {
  ({ world } = await BackupWorld.with({ data: {} }));
  isFailing = false;
  bytes = 1;
  restart();
  expect(await pass(0.1)).toBe(0);
  await pass(0.2);
});

test('an unchanged state gets one backup, also across restarts', async () => {
  expect(backups()).toMatchObject([{ status: { state: 'complete' } }]);
  restart();
  expect(await pass(100)).toBe(0);
  world.run(secret('new'));
  await pass(0);
  expect(backups()).toHaveLength(2);
});

test('a change waits for the next day, and a new target does not', async () => {
  world.run(secret('new'));
  expect(await pass(23.9)).toBe(0);
  restart();
  await pass(0.2);
  expect(backups()).toHaveLength(2);
  world.run(manifest({ backupTargets: [{ ...nas, name: 'cloud' }] }, 'more'));
  await pass(1);
  expect(backups()).toHaveLength(3);
});

test('the state follows a backup of a volume if users have changed it, and only then', async () => {
  const backUp = async (): Promise<string[]> => {
    world.lab.time += 60_000;
    const id = `backup-${world.facts.view.appliedIndex}`;
    const backup = {
      time: new Date(world.lab.time).toISOString(),
      snapshot: id,
      sizeBytes: 1,
      target: 'nas',
    };
    world.run({ kind: 'volume.startTask', name: 'data', id, task: 'backup' });
    world.run({ kind: 'volume.endTask', fence: world.lab.fence, id, backup });
    const isCovered = coversLaterVolumes(world.facts.view);
    expect((await pass(0)) === 0).toBe(isCovered);
    return backups().map(({ spec }) => spec.reason);
  };
  expect(await backUp()).toEqual(['volumes', 'daily']);
  expect(await backUp()).toEqual(['volumes', 'daily']);
  world.run(secret('new'));
  expect(await pass(1)).toBe(0);
  expect(await backUp()).toEqual(['volumes', 'volumes', 'daily']);
  restart();
  expect(await pass(1)).toBe(0);
  world.run(secret('newer'));
  const [newest] = backups();
  expect(await backUp()).toEqual(['volumes', 'volumes', 'daily']);
  expect(backups()[1]?.metadata.name).toBe(newest?.metadata.name);
});

test('large backups leave a voter early, and stay at a target', async () => {
  bytes = 600e6;
  for (let day = 0; day < 4; day += 1) {
    world.run(secret(`day-${day}`));
    await pass(25);
  }
  const places = backups().map(({ status }) => status.copies.map(({ name }) => name).join());
  expect(places).toEqual(['p1,nas', 'p1,nas', 'p1,nas', 'nas', 'nas']);
});

test('manual backups stay for 7 days, however many and large they are', async () => {
  bytes = 600e6;
  const manual = async (hours: number): Promise<number> => {
    world.lab.time += hours * 3_600_000;
    world.run({ kind: 'stateBackup.begin', reason: 'manual', fingerprint: '', voters: ['p1'] });
    await pass(0);
    return backups().filter(({ spec, status }) => spec.reason === 'manual' && status.copies.length === 2)
      .length;
  };
  for (let count = 1; count <= 6; count += 1) expect(await manual(1)).toBe(count);
  expect(await manual(3 * 365 * 24)).toBe(7);
  expect(await manual(8 * 24)).toBe(3);
});

test('daily backups go on after a leader whose clock was ahead', async () => {
  for (const hours of [30_000, -29_999]) {
    world.run(secret(`after${hours}`));
    await pass(hours);
  }
  expect(backups()).toHaveLength(3);
});

test('failures warn, are retried without writes, and keep the last usable backup listed', async () => {
  isFailing = true;
  for (let day = 0; day < 9; day += 1) {
    world.run(secret(`day-${day}`));
    await pass(25);
  }
  expect(backups().map(({ status }) => status.state)).toEqual([
    ...Array<string>(7).fill('failed'),
    'complete',
  ]);
  expect(Array.from(world.facts.view.events.values(), ({ spec }) => spec.message)).toContain(
    'target nas: no space',
  );
  expect(await pass(48)).toBe(0);
  isFailing = false;
  await pass(1);
  expect(backups()[0]?.status.state).toBe('complete');
});

test.each([
  [2 ** 60, /free some space/],
  [0, /ends too early/],
])('with a reserve of %d bytes, the failure %s leaves no file', async (reserveBytes, message) => {
  const directory = mkdtempSync(join(tmpdir(), 'orion-backups-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const files = new BackupFiles(directory, systemClock, reserveBytes);
  await expect(files.store(backups()[0]!, Readable.from([Buffer.from('ORIONBAK')]))).rejects.toThrow(message);
  expect(readdirSync(directory)).toEqual([]);
});

test('a voter removes the files of large backups early', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'orion-backups-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const newest = backups()[0]!;
  const names = ['daily-1-1', 'daily-1-2', 'daily-1-3', newest.metadata.name].map((name) => `${name}.backup`);
  for (const name of names) {
    writeFileSync(join(directory, name), '');
    truncateSync(join(directory, name), 600e6); // sparse
  }
  await new BackupFiles(directory, systemClock).store(newest, Readable.from([]));
  expect(readdirSync(directory)).toEqual(names.slice(1));
});

test('a sealed backup opens only with its key, and in order', async () => {
  const [keys, content] = [newBoxKeys(), randomBytes(600_000)];
  const lines = await Readable.from(sealBackup(keys.publicKey, Readable.from([content]))).toArray();
  expect(content.equals(await buffer(unsealBackup(keys, Readable.from(lines))))).toBe(true);
  await expect(buffer(unsealBackup(newBoxKeys(), Readable.from(lines)))).rejects.toThrow(/does not open/);
  await expect(buffer(unsealBackup(keys, Readable.from(lines.toReversed())))).rejects.toThrow(
    /does not open/,
  );
});
