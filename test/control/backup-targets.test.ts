// The identity of backup targets, and the checks of their repositories, in the control plane.

import { setImmediate } from 'node:timers/promises';
import { describe, expect, test, vi } from 'vitest';
import { findTargets } from '../../src/features/alerts/find-targets.ts';
import { present } from '../../src/lib/assert.ts';
import type { BackupTarget } from '../../src/model/objects.ts';
import { restorableBackupOf } from '../../src/model/volumes/unsaved-data.ts';
import { BackupWorld, manifest, nas, shop } from './backup-world.ts';
import { nodes } from './data-world.ts';
import { newShare } from './target-model.ts';

const moveTo = (repository: string): ReturnType<typeof manifest> =>
  manifest({ backupTargets: [{ ...nas, repository }] }, 'targets');

/** The volume `data` on n1, with a target that is a path. */
async function onShare(backup: object = {}): Promise<BackupWorld> {
  const backups = await BackupWorld.with({ data: {} });
  backups.world.run(moveTo('/mnt/nas'));
  backups.world.run(shop({ data: { backup: { to: 'nas', schedule: '0 3 1 6 *', ...backup } } }));
  await backups.pass(2);
  return backups;
}

const targetOf = ({ world }: BackupWorld): BackupTarget =>
  present(world.facts.view.table('backupTarget').get('nas'), 'it exists');
const holderOf = ({ world }: BackupWorld): string => present(world.status().holders?.[0], 'it has a holder');
const alertsOf = ({ world }: BackupWorld): string[] =>
  Array.from(findTargets(world.facts), ({ alert }) => alert);

/** The node that has made it, or the error. */
async function backUp(backups: BackupWorld): Promise<string | undefined> {
  backups.request('backup');
  await backups.pass(6);
  return (
    backups.world.status().results?.find(({ kind }) => kind === 'backup')?.error ??
    backups.runs.at(-1)?.split('@')[1]
  );
}

async function accept(backups: BackupWorld, node?: string): Promise<void> {
  const target = targetOf(backups);
  const identity = await backups.targets.replacementOf(target, node);
  backups.world.run({
    kind: 'backupTarget.accept',
    name: 'nas',
    repository: target.spec.repository,
    identity,
  });
}

/** The order of a backup that never ends. */
async function orderOf(backups: BackupWorld): Promise<object | undefined> {
  backups.isSlow = true;
  backups.request('backup');
  await backups.pass(4);
  return nodes.flatMap((node) => backups.orders(node)?.backups ?? [])[0];
}

test('the credentials of a remote target go to no untrusted node that has none of its volumes', async () => {
  const backups = await BackupWorld.with({ data: {} });
  const { world, model } = backups;
  const idle = nodes.filter((node) => node !== 'n1' && node !== holderOf(backups));
  for (const name of idle) world.run({ kind: 'node.trust', name, trusted: false });
  const at = vi.spyOn(model, 'at');
  world.run(moveTo('s3:https://other.lan/orion'));
  await backUp(backups);
  expect(new Set(at.mock.calls.flat())).toEqual(new Set(['n1', holderOf(backups)]));
});

test('the backups at a target that has failed its test do not count, until it works again', async () => {
  const backups = await onShare();
  await backUp(backups);
  const state = () => [
    restorableBackupOf(backups.world.row(), [targetOf(backups)])?.target,
    alertsOf(backups),
  ];
  for (const node of nodes) backups.model.failures.set(node, 'access denied');
  expect((await backups.targets.test(targetOf(backups))).nodes).toEqual([]);
  await backups.pass(120);
  expect(state()).toEqual([undefined, ['backup-target-unusable']]);
  backups.model.failures.clear();
  await backups.pass(120);
  expect(state()).toEqual(['nas', []]);
});

test('trusted nodes are the first choice for a target', async () => {
  const { world, targets } = await BackupWorld.with({ data: {} });
  world.run({ kind: 'node.trust', name: 'n1', trusted: false });
  expect(targets.connected()).toEqual([...nodes.filter((node) => node !== 'n1'), 'n1']);
});

describe('a path', () => {
  test('that the holder has not mounted gets its backup from the owner, and alerts until it is mounted', async () => {
    const backups = await onShare();
    const holder = holderOf(backups);
    backups.model.unmount(holder);
    expect(await backUp(backups)).toBe('n1');
    expect([backups.model.at(holder).id, alertsOf(backups)]).toEqual([undefined, ['backup-target-missing']]);
    expect(backups.world.status().warnings).toEqual([expect.stringContaining(holder)]);
    const entries = backups.world.lab.log.length;
    await backups.pass(40);
    expect(backups.world.lab.log).toHaveLength(entries);
    backups.model.unmounted.clear();
    await backups.pass(20);
    expect([alertsOf(backups), await backUp(backups)]).toEqual([[], holder]);
  });

  test('that only one node sees is used only after a user has accepted that', async () => {
    const backups = await onShare();
    backups.model.unmount('n2', 'n3');
    expect(await backUp(backups)).toContain('`orion target accept nas --node n1`');
    expect([backups.runs, alertsOf(backups)]).toEqual([[], ['backup-target-missing']]);
    await expect(accept(backups)).rejects.toMatchObject({ code: 'CONFLICT' });
    await accept(backups, 'n1');
    expect([await backUp(backups), alertsOf(backups)]).toEqual(['n1', []]);
  });

  test('that was replaced fails backups and lists, and gets nothing until it is accepted', async () => {
    const backups = await onShare();
    await backUp(backups);
    backups.model.share = newShare();
    expect(await backUp(backups)).toContain('`orion target accept nas`');
    await expect(backups.lists.list(backups.world.row(), 'nas')).rejects.toThrow(/is missing on/);
    await backups.pass(40);
    expect([backups.runs.length, backups.model.share.id]).toEqual([1, undefined]);
    await accept(backups);
    const order = await orderOf(backups);
    expect(order).toMatchObject({ repository: { identity: { id: backups.model.share.id } } });
    expect(order).not.toHaveProperty('repository.isKnown');
  });

  test('keeps its identity and its known repositories, unless it moves', async () => {
    const backups = await onShare();
    await backUp(backups);
    expect(backups.world.run(moveTo('/mnt/nas'))).toMatchObject({ changes: [{ action: 'unchanged' }] });
    expect(await orderOf(backups)).toMatchObject({
      reason: 'manual',
      repository: { isKnown: true, identity: {} },
    });
    backups.world.run(moveTo('/mnt/other'));
    expect([targetOf(backups).status, backups.world.status().backup?.isUnconfirmed]).toEqual([
      { isDefault: true },
      true,
    ]);
  });

  test('is adopted by a new cluster, and by a restored one, which creates no identity', async () => {
    const backups = await onShare();
    backups.model.share.id = 'of an earlier cluster';
    await backUp(backups);
    expect(targetOf(backups).status.identity?.id).toBe('of an earlier cluster');
    backups.world.backUp()();
    backups.model.share = newShare();
    await expect(backups.targets.reach('nas', nodes)).rejects.toThrow(/no node finds its identity/);
    backups.model.share.id = 'replaced since';
    await backups.targets.reach('nas', nodes);
    expect(targetOf(backups).status).toMatchObject({ identity: { id: 'replaced since' } });
  });
});

describe('a disk of n2, while the other nodes have their own at that mount point,', () => {
  async function onOwnDisks(disk = newShare()): Promise<BackupWorld> {
    const backups = await onShare();
    backups.model.share = disk;
    for (const node of ['n1', 'n3']) backups.model.unmounted.set(node, newShare());
    return backups;
  }
  const identified = ({ model }: BackupWorld): string[] => nodes.filter((node) => model.at(node).id);

  test.each(['before', 'after'])('gets a backup that begins just %s its first test', async (when) => {
    const backups = await onOwnDisks();
    const { targets } = backups;
    const reach = () => targets.reach('nas', nodes);
    const early = when === 'before' ? reach() : undefined;
    const tested = targets.test(targetOf(backups), { node: 'n2' });
    expect([await (early ?? reach()), (await tested).nodes]).toEqual(['n2', ['n2']]);
    expect([identified(backups), alertsOf(backups)]).toEqual([['n2'], []]);
  });

  test('is named in the hint, since it has the directory', async () => {
    const backups = await onOwnDisks({ ...newShare(), hasDirectory: true });
    for (let tries = 0; tries < 2; tries++)
      await expect(backups.targets.reach('nas', nodes)).rejects.toThrow('accept nas --node n2');
    expect(identified(backups)).toEqual(['n2']);
  });

  test('stays on n2 when its replacement is accepted, until others see it', async () => {
    const backups = await onOwnDisks();
    await accept(backups, 'n2');
    backups.model.share = newShare();
    await accept(backups);
    expect([identified(backups), targetOf(backups).status.identity?.node]).toEqual([['n2'], 'n2']);
    backups.model.unmounted.clear();
    await accept(backups);
    expect(targetOf(backups).status.identity).not.toHaveProperty('node');
  });

  test('loses a problem that was recorded after its identity', async () => {
    const backups = await onOwnDisks();
    await accept(backups, 'n2');
    await backups.targets.report(targetOf(backups), { problem: 'two nodes must see it' });
    await backups.pass(20);
    expect(alertsOf(backups)).toEqual([]);
  });
});

test('with keep: off, an order removes nothing', async () => {
  expect(await orderOf(await onShare({ keep: 'off' }))).toEqual(
    expect.not.objectContaining({ keep: expect.anything() }),
  );
});

test('a schedule goes on after a leader whose clock was years ahead', async () => {
  const backups = await onShare({ schedule: '0 3 * * *' });
  backups.world.lab.time += 1e11;
  await backups.pass(8);
  await backups.at('02T02:00');
  backups.isSlow = true;
  await backups.at('02T03:00');
  expect(backups.orders(holderOf(backups))?.backups).toMatchObject([{ reason: 'scheduled' }]);
});

describe('checks', () => {
  test('read the next part each week, and repeat one that has failed until it is repaired', async () => {
    const backups = await onShare();
    await backUp(backups);
    backups.model.damagedPart = 3;
    for (const day of ['02', '08', '10', '18', '20']) await backups.at(`${day}T00:00`);
    expect([backups.model.checks, alertsOf(backups)]).toEqual([[1, 2, 3, 3], ['backup-check-failed']]);
    expect(backups.world.status().warnings).toEqual([expect.stringContaining('a pack is damaged')]);
    expect(backups.world.events('BackupCheckFailed')).toHaveLength(1);
    backups.model.damagedPart = undefined;
    backups.world.run({ kind: 'backupTarget.check', name: 'nas' });
    await backups.pass(3);
    expect([backups.model.checks.at(-1), alertsOf(backups), targetOf(backups).status.checkRequest]).toEqual([
      'all',
      [],
      undefined,
    ]);
  });

  test('let backups go on, and hold back their retention', async () => {
    const backups = await onShare();
    await backUp(backups);
    backups.model.checking = new Promise(() => {});
    await backups.at('02T00:00');
    expect(await orderOf(backups)).toEqual(expect.not.objectContaining({ keep: expect.anything() }));
  });
});

describe('the test of a target', () => {
  const tested = (backups: BackupWorld) => backups.targets.test(targetOf(backups));

  test('names the node that has not mounted it, and passes once that has', async () => {
    const backups = await onShare();
    backups.model.unmount('n3');
    expect(await tested(backups)).toEqual({
      nodes: ['n1', 'n2'],
      problems: [expect.stringMatching(/^on n3, .*mounted/)],
    });
    expect(backups.model.at('n3').id).toBeUndefined();
    backups.model.unmounted.clear();
    expect(await tested(backups)).toEqual({ nodes, problems: [] });
  });

  test('fails if no node has mounted it', async () => {
    const backups = await onShare();
    backups.model.unmount(...nodes);
    expect((await tested(backups)).problems).toEqual([expect.stringContaining('mount it on each node')]);
    expect(targetOf(backups).status.identity).toBeUndefined();
  });

  test('creates nothing on the system disk of a single node', async () => {
    const backups = await onShare();
    backups.model.unmount('n1');
    for (const node of ['n2', 'n3']) backups.world.cut(node);
    expect((await tested(backups)).problems).toEqual([expect.stringContaining('system disk of n1')]);
    expect(backups.model.at('n1').id).toBeUndefined();
  });
});

test('backups that are due together share one look at their target', async () => {
  const { targets, model } = await onShare();
  await targets.reach('nas', nodes);
  const looks = vi.spyOn(model, 'at');
  model.sighting = setImmediate();
  await Promise.all(Array.from({ length: 90 }, () => targets.reach('nas', nodes)));
  expect(looks).toHaveBeenCalledOnce();
});

describe.each(['restic is not installed', 'the target did not respond in time'])('if %s', (reason) => {
  const fail = ({ model }: BackupWorld): void => nodes.forEach((node) => model.failures.set(node, reason));

  test.each([
    ['a new target', false],
    ['a target with backups', true],
  ])('%s is unusable, but neither missing nor to be accepted', async (_name, isUsed) => {
    const backups = await onShare();
    if (isUsed) await backUp(backups);
    fail(backups);
    const texts = [
      await backUp(backups),
      ...(await backups.targets.test(targetOf(backups))).problems,
      ...Array.from(findTargets(backups.world.facts), (one) => JSON.stringify(one)),
    ];
    expect(texts).toEqual(Array.from({ length: 3 }, () => expect.stringContaining(reason)));
    expect(texts.join()).not.toMatch(/missing|accept/);
    expect(alertsOf(backups)).toEqual(['backup-target-unusable']);
    backups.model.failures.clear();
    await backups.pass(20);
    expect([alertsOf(backups), await backUp(backups)]).toEqual([[], holderOf(backups)]);
  });

  test('on the holder, the owner makes the backup', async () => {
    const backups = await onShare();
    backups.model.failures.set(holderOf(backups), reason);
    expect([await backUp(backups), alertsOf(backups)]).toEqual(['n1', ['backup-target-unusable']]);
  });
});
