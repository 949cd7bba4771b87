// The routes of a volume's history: what they list, which entry a restore takes, and what they refuse.

import { expect, test } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import { OrionError } from '../../src/lib/errors.ts';
import type { RestoreStarted, VolumeHistory } from '../../src/model/volumes/history-schema.ts';
import { CopyWorld, mounting } from '../control/copy-world.ts';
import { everyone, type TestApiOptions } from './rig.ts';
import { followerOf } from './volume-follower.ts';

const history = 'get /api/volumes/{name}/history';
const forget = 'delete /api/volumes/{name}/history/{id}';
const restore = 'post /api/volumes/{name}/restore';
const importing = 'post /api/volumes/{name}/import';

const day = (number: number): string => `2001-01-0${number}T12:00:00.500Z`;

function reportKept(world: CopyWorld, ...ids: readonly string[]): void {
  const { name, uid } = world.row().metadata;
  const kept = ids.map((id) => ({ name, uid, id, reason: 'rollout', time: day(2), path: '/kept' }) as const);
  world.states.onReport('n1', { ...present(world.states.current.get('n1'), 'n1 has reported'), kept });
}

/** A volume on n1 with a copy on n2, kept data of day 2, and backups of the days 1 and 3. */
async function started(parts: Partial<TestApiOptions> = {}) {
  const world = await CopyWorld.with();
  reportKept(world, 'before');
  const { uid } = world.row().metadata;
  const list = async () =>
    [3, 1].map((n) => ({
      snapshot: `${n}`.repeat(64),
      time: day(n),
      target: 'nas',
      reader: 'n1',
      uid,
      isSuccessor: false,
    }));
  return { world, ask: await followerOf(world, { backups: { list }, ...parts }) };
}

test('the history has copies, backups and kept data, newest first, and names nodes that are gone', async () => {
  const { world, ask } = await started();
  world.cut('n1');
  const { entries, warnings } = await ask<VolumeHistory>(history, '200');
  expect(entries).toMatchObject([
    { kind: 'copy', node: 'n2' },
    { kind: 'backup', id: '33333333', target: 'nas' },
    { kind: 'kept', id: 'before', node: 'n1', reason: 'rollout' },
    { kind: 'backup', id: '11111111' },
  ]);
  expect(warnings).toEqual([expect.stringMatching(/^n1 is not connected/)]);
  await ask(history, '404 NOT_FOUND', { path: { name: 'other' } });
});

test('a restore takes the newest backup, an id, or the newest entry at or before a time', async () => {
  const { world, ask } = await started();
  const choices = [
    undefined,
    'before',
    '2001-01-02T12:00:00Z',
    '2001-01-02T12:59:59+01:00',
    '2100-01-01T00:00Z',
  ];
  const chosen: unknown[] = [];
  for (const [number, at] of choices.entries()) {
    const { id, volume, entry } = await ask<RestoreStarted>(restore, '202', {
      body: { at, as: `v${number}` },
    });
    const { operation } = world.row(volume).status;
    expect(operation).toMatchObject({ id, source: { kind: entry.kind, volume: 'data' } });
    chosen.push(`${entry.kind === 'copy' ? 'copy' : entry.id} on ${operation?.to}`);
  }
  expect(chosen).toEqual(['33333333 on n1', 'before on n1', 'before on n1', '11111111 on n1', 'copy on n2']);
  expect(world.row().status.operation).toBeUndefined();
});

test('a restore that is refused creates nothing, and a repeated one begins once', async () => {
  const { world, ask } = await started();
  for (const at of ['unknown', '2000-01-01T00:00:00Z'])
    await ask(restore, '404 NOT_FOUND', { body: { at, as: 'new' } });
  await ask(restore, '422 INVALID', { body: { as: 'Not a name' } });
  await ask(restore, '409 CONFLICT', { body: { as: 'data' } });
  const once = { headers: { 'idempotency-key': 'once' } };
  expect(await ask(restore, '202', once)).toEqual(await ask(restore, '202', once));
  await ask(restore, '409 CONFLICT');
  expect(world.lab.state.table('volume').get('new')).toBeUndefined();
});

test('while the backups cannot be listed, only an id is restored', async () => {
  const list = (): Promise<never> => Promise.reject(new OrionError('CONFLICT', 'The target is down.'));
  const { ask } = await started({ backups: { list } });
  expect(await ask(history, '200')).toMatchObject({ warnings: ['The target is down.'] });
  for (const at of [undefined, day(3)]) await ask(restore, '409 CONFLICT', { body: { at } });
  await ask(restore, '202', { body: { at: 'before' } });
});

test('only kept data is forgotten, and the response waits for the report of its node', async () => {
  const sent: unknown[] = [];
  const { world, ask } = await started({
    agents: {
      send: (node, message) => {
        if (sent.push({ node, message }) === 1) return false;
        setImmediate(() => reportKept(world));
        return true;
      },
    },
  });
  for (const id of ['33333333', 'unknown'])
    await ask(forget, '404 NOT_FOUND', { path: { name: 'data', id } });
  const path = { name: 'data', id: 'before' };
  await ask(forget, '409 CONFLICT', { path });
  await ask(forget, '204', { path });
  expect(sent[1]).toEqual({ node: 'n1', message: { type: 'volumes.forget', ...path } });
  expect(world.states.current.get('n1')?.kept).toEqual([]);
});

test('an import creates its volume, which belongs to the first manifest that writes to it', async () => {
  const { world, ask } = await started();
  const [path, source] = [{ name: 'old' }, { kind: 'path', path: '/srv/db' }];
  await ask(importing, '422 INVALID', { path, body: { node: 'n1', source: { ...source, path: 'srv' } } });
  await ask(importing, '422 INVALID', { path: { name: 'Old' }, body: { node: 'n1', source } });
  await ask(importing, '409 CONFLICT', { path, body: { node: 'n9', source } });
  await ask(importing, '202', { path, body: { node: 'n3', source } });
  expect(world.row('old').status.operation).toMatchObject({ kind: 'import', to: 'n3', source });
  expect(world.row('old').metadata.owner).toBeUndefined();
  world.applyApp({ services: { next: mounting('old') } });
  await world.pass(2);
  expect([world.row('old').metadata.owner, world.rows('next')]).toEqual(['shop', []]);
});

test('only admin restores a backup of an earlier volume of the same name', async () => {
  const earlier = {
    snapshot: '1'.repeat(64),
    time: day(1),
    target: 'nas',
    reader: 'n1',
    uid: 'earlier',
    isSuccessor: false,
  };
  const { ask } = await started({
    backups: { list: async () => [earlier] },
    access: { ...everyone, isLocked: () => true, machineOf: () => ({ role: 'peer', name: 'pi-1' }) },
  });
  const by = (role: string) => ({ headers: { 'orion-caller': `${role} ann` }, body: { as: 'copy' } });
  expect(await ask(restore, '403 FORBIDDEN', by('developer'))).toMatchObject({
    detail: expect.stringContaining('11111111'),
  });
  await ask(restore, '202', by('admin'));
});
