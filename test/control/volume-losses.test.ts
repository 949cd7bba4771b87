// The last backup before a volume was emptied or has shrunk: it stays until a user decides.

import { expect, onTestFinished, test } from 'vitest';
import { volumeEpoch } from '../../src/features/volumes/control/copies.ts';
import { listBackups } from '../../src/features/volumes/history.ts';
import { afterBackup, afterEmptying, afterRestore, type Loss } from '../../src/model/volumes/losses.ts';
import type { BackupOrder } from '../../src/protocol/agent/backup-orders.ts';
import { BackupWorld } from './backup-world.ts';
import { mounting } from './copy-world.ts';
import { nodes } from './data-world.ts';
import { HintWorld } from './hint-world.ts';

const good = '00000001';

/** With one backup, `good`, of each volume. */
async function backedUp(volumes: Parameters<typeof BackupWorld.with>[0]): Promise<BackupWorld> {
  const backups = await BackupWorld.with(volumes);
  await backups.at('02T03:00');
  await backups.pass(4);
  return backups;
}

async function nextOrder(backups: BackupWorld, name = 'data'): Promise<BackupOrder | undefined> {
  backups.isSlow = true;
  backups.request('backup', name);
  await backups.pass(4);
  const [order] = nodes.flatMap((node) => backups.orders(node)?.backups ?? []);
  backups.isSlow = false;
  await backups.pass(3);
  return order;
}

/** Why a restore without --at is refused. `snapshots`: newest first. `lossTime`: the tag of the newest, which is a day younger. */
async function doubtAbout(
  { world }: BackupWorld,
  snapshots: readonly string[],
  lossTime?: string,
): Promise<string | undefined> {
  const common = { time: '2030-01-02T03:00:00Z', uid: 'u', isSuccessor: false, reader: 'n2', target: 'nas' };
  const newest = { time: '2030-01-03T03:00:00Z', lossTime };
  const list = async () =>
    snapshots.map((snapshot, index) => Object.assign({ snapshot }, common, index === 0 ? newest : {}));
  return (await listBackups({ existingTargets: () => ['nas'], list }, world.row())).doubt;
}

test('no timer ends the loss of a volume that started empty, even if it has its size again', async () => {
  const backups = await backedUp({ data: { copies: 0 } });
  const { world } = backups;
  world.kill('n1');
  await backups.pass(16);
  expect(world.failOver({ empty: true })).toBeUndefined();
  await backups.pass(6);
  for (const day of ['03', '12', '30']) await backups.at(`${day}T03:00`);
  const { backup, warnings, losses } = world.status();
  expect(backup?.time).toMatch(/^2030-01-30/);
  expect(warnings).toEqual([expect.stringMatching(`restore data --at ${good}.*volume accept data`)]);
  expect(await nextOrder(backups)).toMatchObject({
    losses: [{ snapshot: good }],
    lossTime: losses?.[0]?.time,
  });

  expect(await doubtAbout(backups, ['00000002', good])).toContain(`--at ${good}\` for the last one before`);
  expect(await doubtAbout(backups, [good])).toBeUndefined();
});

test('a restored cluster keeps the last backup in the repository, not the last that it knows', async () => {
  const backups = await backedUp({ data: { copies: 0 } });
  const { world } = backups;
  const restore = world.backUp();
  world.wipe('n1');
  restore();
  await backups.pass(6);
  expect(world.failOver({ empty: true })).toBeUndefined();
  const time = expect.toSatisfy((one: string) => one > (world.status().backup?.time ?? ''));
  expect(world.status().losses).toEqual([{ cause: 'emptied', time, sizeBytes: 1e6 }]);
});

test('the set before a shrink stays, while the warning and the need for --at end after 7 days', async () => {
  const backups = await backedUp({ data: {}, index: {} });
  const { world } = backups;
  const { snapshot = '' } = world.status().backup ?? {};
  backups.sizeBytes = 0;
  await nextOrder(backups);
  expect(await nextOrder(backups, 'index')).toMatchObject({ losses: [{ snapshot }] });
  await backups.at('08T03:00');
  expect(world.status().warnings?.join()).toMatch(/shrank from .* to 0.*volume accept data/);
  expect(await doubtAbout(backups, ['small', snapshot])).toContain(`--at ${snapshot}`);
  for (const day of ['12', '13', '30']) await backups.at(`${day}T03:00`);
  expect(world.status().warnings?.join() ?? '').not.toContain('shrank');
  expect(await doubtAbout(backups, ['small', snapshot])).toBeUndefined();
  expect((await nextOrder(backups))?.losses).toContainEqual(expect.objectContaining({ snapshot }));
});

test('a volume that shrinks again warns of that shrink, not of an earlier one', async () => {
  const backups = await backedUp({ data: {} });
  const { world } = backups;
  for (const sizeBytes of [0, 2e6, 0]) {
    backups.sizeBytes = sizeBytes;
    await nextOrder(backups);
  }
  expect(world.status().warnings).toEqual([expect.stringContaining('--at 00000003')]);
});

test.each(['has grown again', 'is accepted'])('a restore needs no --at once the volume %s', async (end) => {
  const backups = await backedUp({ data: {} });
  const { world } = backups;
  backups.sizeBytes = 0;
  await nextOrder(backups);
  if (end === 'has grown again') backups.sizeBytes = 1e6;
  const { lossTime } = (await nextOrder(backups)) ?? {};
  expect(lossTime).toBeDefined();
  if (end === 'is accepted') world.run({ kind: 'volume.acceptLosses', ...volumeEpoch(world.row()) });
  const { snapshot = '' } = world.status().backup ?? {};
  expect(await doubtAbout(backups, [snapshot, good], lossTime)).toBeUndefined();
  expect(await doubtAbout(backups, ['unknown to the state', good], lossTime)).toBeDefined();
});

test('a cache has no losses', async () => {
  const backups = await backedUp({ data: { copies: 0, cache: true } });
  const { world } = backups;
  world.kill('n1');
  await backups.pass(16);
  world.failOver({ empty: true });
  await backups.pass(6);
  backups.sizeBytes = 0;
  await nextOrder(backups);
  expect(world.status().backup?.sizeBytes).toBe(0);
  expect(world.status().losses).toBeUndefined();
});

test.each([
  ['accept files', undefined],
  ['restore files', [expect.objectContaining({ isRestored: true })]],
])('`orion volume %s` is the decision of a user', async (line, losses) => {
  const it = await HintWorld.start();
  onTestFinished(() => it.close());
  const { world } = it;
  const volumes = [{ name: 'files', copies: 0, backup: { to: 'nas' } }];
  world.applyApp({ services: { db: mounting('files') }, volumes });
  await it.pass(6);
  it.backUp();
  world.kill('n1');
  await it.pass(16);
  await it.orion('volume', 'failover', 'files', '--empty', '--yes');
  await it.pass(6);
  expect(world.status('files').warnings).toEqual([expect.stringContaining('started empty')]);
  expect((await it.orion('describe', 'volume', 'files')).stdout).toMatch(/Pinned backups: +b{8}/);
  expect(await it.orion('volume', ...line.split(' '), '--yes')).toMatchObject({ exitCode: 0 });
  expect([world.status('files').warnings, world.status('files').losses]).toEqual([undefined, losses]);
});

const backupOf = (snapshot: string, sizeBytes: number) => ({ snapshot, sizeBytes, time: '', target: 'nas' });

test('a restore ends a loss only if the next backup has the data', () => {
  const losses = afterEmptying([], backupOf(good, 1e6), '');
  const restored = { losses: afterRestore(losses, good), backup: backupOf('empty', 0) };
  expect(afterBackup(restored, backupOf('next', 9e5))).toEqual([]);
  expect(afterBackup(restored, backupOf('next', 0))).toEqual(losses);
  expect(afterEmptying(restored.losses, restored.backup, '')[0]).toEqual(losses[0]);
});

test('the restore of a backup ends no loss that preceded it', () => {
  const losses = afterEmptying(afterEmptying([], backupOf(good, 1e6), ''), backupOf('second', 9e5), '');
  const left = (restored: string): unknown[] =>
    afterBackup({ losses: afterRestore(losses, restored) }, backupOf('next', 9e5)).map((one) => one.snapshot);
  expect(['newest', 'second', good].map(left)).toEqual([[good, 'second'], [good], []]);
});

test('weekly failovers keep the first, the last and the two largest of the others', () => {
  const sizes = [5, 1, 9, 2, 8, 3, 3, 1];
  const losses = sizes.reduce<Loss[]>(
    (all, size, week) => afterEmptying(all, backupOf(`${week}`, size), ''),
    [],
  );
  expect(losses.map(({ sizeBytes }) => sizeBytes)).toEqual([5, 9, 8, 1]);
});
