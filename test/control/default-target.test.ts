// The default backup target, in the control plane.

import { expect, test, vi } from 'vitest';
import type { Backup } from '../../src/features/volume-backups/lists.ts';
import { listBackups } from '../../src/features/volumes/history.ts';
import type { CommandBody, CommandResult } from '../../src/model/command.ts';
import type { Volume } from '../../src/model/objects.ts';
import { previewAnnotation } from '../../src/model/preview-mark.ts';
import { backupTargetsOf } from '../../src/model/volumes/backups.ts';
import { chooseEntry } from '../../src/model/volumes/history.ts';
import { chooseMoments, momentsOf } from '../../src/model/volumes/moments.ts';
import { settingsOf } from '../../src/model/volumes/policy.ts';
import { sheetFingerprint, sheetProblem, type SheetSources } from '../../src/model/volumes/recovery-sheet.ts';
import { followsDefault } from '../../src/model/volumes/targets.ts';
import { restorableBackupOf } from '../../src/model/volumes/unsaved-data.ts';
import { BackupWorld, manifest, nas, shop } from './backup-world.ts';
import { nodes } from './data-world.ts';

const silent = { backup: undefined };
const usb = { ...nas, name: 'usb', repository: '/mnt/usb' };
const byDefault = (to: string): object => ({ to, isDefault: true });

const setDefault = ({ world }: BackupWorld, name: string, isDefault = true): CommandResult =>
  world.run({ kind: 'backupTarget.default', name, isDefault });

const backupsIn = ({ world }: BackupWorld): object =>
  Object.fromEntries(
    Array.from(world.facts.view.table('volume').values(), ({ metadata, spec }) => [
      metadata.name,
      spec.backup,
    ]),
  );

/** With the targets `nas`, which is the default, and `usb`. */
async function withDefault(volumes: Parameters<typeof shop>[0] = { data: silent }): Promise<BackupWorld> {
  const backups = await BackupWorld.with({ data: { ...silent, ...volumes['data'] } });
  backups.world.run(manifest({ backupTargets: [nas, usb] }, 'targets'));
  setDefault(backups, 'nas');
  expect(backups.world.run(shop(volumes))).toMatchObject({ kind: 'applied' });
  await backups.pass(3);
  return backups;
}

test('the first target becomes the default, and a later one does not', async () => {
  const backups = await BackupWorld.with({ data: silent });
  setDefault(backups, 'nas', false);
  backups.world.run({ kind: 'backupTarget.delete', name: 'nas' });
  for (const target of [usb, nas]) backups.world.run(manifest({ backupTargets: [target] }, target.name));
  expect(backupsIn(backups)).toEqual({ data: byDefault('usb') });
});

test('a volume has no backup once its target is deleted, and gets one at once', async () => {
  const backups = await withDefault();
  const { world } = backups;
  backups.request('backup');
  await backups.pass(6);
  setDefault(backups, 'usb');
  expect(restorableBackupOf(world.row(), [])?.target).toBe('nas');
  backups.isSlow = true;
  expect(world.run({ kind: 'backupTarget.delete', name: 'nas' }).kind).toBe('deleted');
  expect([world.status().backup, world.status().warnings]).toEqual([
    undefined,
    [expect.stringContaining('overdue')],
  ]);
  backups.isSlow = false;
  await backups.pass(20);
  expect([world.status().backup?.target, world.status().warnings]).toEqual(['usb', undefined]);
});

test('it covers existing and later volumes, except caches, previews and those with a `backup`', async () => {
  const backups = await withDefault({
    data: silent,
    later: silent,
    cache: { ...silent, cache: true },
    off: { backup: 'off' },
    own: { backup: { to: 'usb' } },
  });
  expect(backupsIn(backups)).toEqual({ data: byDefault('nas'), later: byDefault('nas'), own: { to: 'usb' } });
  const volume = backups.world.row();
  const annotations = { [previewAnnotation]: 'shop#branch' };
  expect(followsDefault({ ...volume, metadata: { ...volume.metadata, annotations } })).toBe(false);
  backups.world.run(
    shop({ data: { backup: 'off' }, later: { ...silent, cache: true }, cache: silent, off: silent }),
  );
  expect(backupsIn(backups)).toEqual({ cache: byDefault('nas'), off: byDefault('nas'), own: { to: 'usb' } });
});

test('it changes no service, leaves a manifest unchanged, and is not exported', async () => {
  const volumes = { data: silent, off: { backup: 'off' } };
  const backups = await withDefault(volumes);
  const { world } = backups;
  const service = world.facts.view.services.get('db');
  setDefault(backups, 'usb');
  const unchanged = expect.objectContaining({ action: 'unchanged' });
  for (const prune of [false, true])
    expect(world.run({ ...shop(volumes), prune } as CommandBody)).toMatchObject({
      changes: [unchanged, unchanged, unchanged],
    });
  expect(world.facts.view.services.get('db')).toEqual(service);
  const settings = Array.from(world.facts.view.table('volume').values(), ({ spec }) => settingsOf(spec));
  expect(settings).toEqual([{}, { backup: 'off' }]);
  const exportedByOldCli = shop({ data: { backup: byDefault('usb') }, off: { ...silent, noBackup: true } });
  expect(exportedByOldCli).toEqual(shop(volumes));
});

test('a volume without copies is backed up on schedule', async () => {
  const backups = await withDefault({ data: { ...silent, copies: 0 } });
  await backups.at('02T03:00');
  expect(backups.runs).toEqual(['backup data@n1']);
});

test('a volume that is too large for it does not end the backups of the others in its group', async () => {
  const backups = await withDefault({ data: {}, films: { ...silent, copies: 0 } });
  backups.tooLarge = 'films';
  await backups.at('02T03:00');
  await backups.at('02T03:05');
  await backups.pass(6);
  expect(backups.world.status().backup).toMatchObject({ target: 'nas' });
  expect(backups.runs.at(-1)).toBe('backup films@n1');
});

test('its secrets go to no node that an admin distrusts, unless the volume names the target', async () => {
  const backups = await withDefault();
  const { world, model } = backups;
  const trust = (trusted: readonly string[]): void =>
    nodes.forEach((name) => world.run({ kind: 'node.trust', name, trusted: trusted.includes(name) }));
  const backUp = async (): Promise<string | undefined> => {
    backups.request('backup');
    await backups.pass(6);
    return world.status().results?.find(({ kind }) => kind === 'backup')?.error ?? backups.runs.at(-1);
  };
  const at = vi.spyOn(model, 'at');
  trust(['n1']);
  expect(await backUp()).toBe('backup data@n1');
  await backups.lists.list(world.row(), 'nas');
  expect(new Set(at.mock.calls.flat())).toEqual(new Set(['n1']));
  trust([]);
  expect(await backUp()).toContain('orion node trust');
  world.run(shop({ data: {} }));
  expect(await backUp()).toBe(`backup data@${world.status().holders?.[0]}`);
});

test('the only trusted node backs up without a copy, unless it misses the target', async () => {
  const backups = await withDefault();
  const { world, model } = backups;
  // As the second machine of two, which has no vote.
  const rows = world.facts.view.nodes;
  const get = rows.get.bind(rows);
  vi.spyOn(rows, 'get').mockImplementation((name) => {
    const node = get(name);
    return node && { ...node, status: { ...node.status, defaultTrust: 'none' } };
  });
  world.run({ kind: 'node.trust', name: 'n1', trusted: true });
  world.stalled.add('n1');
  backups.request('backup');
  await backups.pass(6);
  expect(backups.runs.at(-1)).toBe('backup data@n1');

  // It is asked again if it has not responded.
  model.silent.add('n1');
  backups.request('backup');
  await backups.pass(3);
  model.silent.clear();
  await backups.pass(6);
  expect(backups.runs).toEqual(['backup data@n1', 'backup data@n1']);

  const runs = backups.runs.length;
  model.unmount('n1');
  backups.request('backup');
  await backups.pass(6);
  expect(backups.runs).toHaveLength(runs);
  world.stalled.clear();
  await backups.pass(6);
  expect(backups.runs.slice(runs)).toEqual([`backup data@${world.status().holders?.[0]}`]);
});

test('it survives a move of its target, which cannot be deleted', async () => {
  const backups = await withDefault();
  backups.world.run(manifest({ backupTargets: [{ ...nas, repository: '/mnt/nas' }] }, 'targets'));
  setDefault(backups, 'usb', false);
  expect(backupsIn(backups)).toEqual({ data: byDefault('nas') });
  expect(backups.world.run({ kind: 'backupTarget.delete', name: 'nas' })).toMatchObject({ kind: 'refused' });
});

test('the recovery sheet outlasts the acceptance of a target, and is outdated by its move', async () => {
  const { world } = await withDefault();
  world.run({ kind: 'backupTarget.delete', name: 'usb' });
  const sources = (): SheetSources => {
    const { view } = world.facts;
    return { clusterId: view.clusterId, targets: [...view.table('backupTarget').values()], secrets: [] };
  };
  const fingerprint = sheetFingerprint(sources());
  world.run({ kind: 'recoverySheet.print', fingerprint, by: 'ada' });
  const identity = { id: 'new', seenBy: ['n1'], clusterId: sources().clusterId };
  world.run({ kind: 'backupTarget.accept', name: 'nas', repository: nas.repository, identity });
  expect(sources().targets).toMatchObject([{ status: { identity, sheet: { fingerprint } } }]);
  world.run(manifest({ backupTargets: [{ ...nas, repository: '/mnt/moved' }] }, 'targets'));
  expect(sheetProblem(sources())?.kind).toBe('outdated');
});

const backupOf = (target: string, day: number, changes: Partial<Backup> = {}): Backup => ({
  snapshot: `0000000${day}`,
  time: `2030-01-0${day}T03:00:00.000Z`,
  uid: 'u',
  isSuccessor: false,
  reader: 'n1',
  target,
  ...changes,
});

/** A target that is absent fails. */
const historyOf = (volume: Volume, at: Readonly<Record<string, Backup[]>>): ReturnType<typeof listBackups> =>
  listBackups(
    {
      existingTargets: backupTargetsOf,
      list: async (_volume, target) => at[target] ?? Promise.reject(new Error('down')),
    },
    volume,
  );

test('the backups at former defaults stay in the history', async () => {
  const backups = await withDefault();
  const { world } = backups;
  const at = { nas: [backupOf('nas', 3), backupOf('nas', 1)], usb: [backupOf('usb', 4), backupOf('usb', 2)] };
  setDefault(backups, 'usb');
  expect(await historyOf(world.row(), { usb: at.usb })).toMatchObject({ entries: [{}, {}], warning: 'down' });
  expect(await historyOf(world.row(), { usb: [] })).toMatchObject({ error: 'down' });
  expect(await historyOf(world.row(), { nas: at.nas })).toMatchObject({ error: 'down' });
  setDefault(backups, 'usb', false);
  expect(backupsIn(backups)).toEqual({});
  const { entries } = await historyOf(world.row(), at);
  expect(entries.map(({ id }) => Number(id))).toEqual([4, 3, 2, 1]);
});

test('only its id restores a backup by the other side of a takeover', async () => {
  const volume = (await withDefault()).world.row();
  const nasHas = [backupOf('nas', 3, { isOfOtherSide: true }), backupOf('nas', 1)];
  const { entries } = await historyOf(volume, { nas: nasHas });
  const history = { groups: [['data']], moments: momentsOf([{ volume, entries }]) };
  const asked = [undefined, '2030-01-05T00:00Z', '00000003'];
  expect(asked.map((at) => Number(chooseEntry('data', entries, at).id))).toEqual([1, 1, 3]);
  expect(asked.map((at) => Number(chooseMoments('shop', history, at)[0]?.id))).toEqual([1, 1, 3]);
});
