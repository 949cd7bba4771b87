// The routes for single files of a volume, through a follower: what they ask of which node, and what they refuse.

import { createHash } from 'node:crypto';
import { Duplex, Readable } from 'node:stream';
import { expect, test, vi } from 'vitest';
import { readText, sendDownload, sendTar } from '../../src/features/volumes/file-download.ts';
import type { FileParts } from '../../src/features/volumes/file-streams.ts';
import { assert, present } from '../../src/lib/assert.ts';
import type { PathRestore } from '../../src/model/volumes/files-schema.ts';
import type { FilesRequest } from '../../src/protocol/agent/volume-files.ts';
import { CopyWorld } from '../control/copy-world.ts';
import { everyone, type TestApiOptions } from './rig.ts';
import { followerOf } from './volume-follower.ts';

const list = 'get /api/volumes/{name}/files';
const download = 'get /api/volumes/{name}/file';
const text = 'get /api/volumes/{name}/text';
const restore = 'post /api/volumes/{name}/path-restores';
const progress = 'get /api/volumes/{name}/path-restores/{id}';

const outputs: Partial<Record<FilesRequest['action'], string>> = {
  list: '{"path":"","files":[]}',
  download: '2\n42',
  send: 'parcel',
  restore: '{"files":1}',
};

/** A volume on n1. n2 has the kept data `part`, and `earlier` of another volume with that name. */
async function started(parts: Partial<TestApiOptions> = {}) {
  const world = await CopyWorld.with();
  const { name, uid } = world.row().metadata;
  const entry = { name, uid, reason: 'replaced', time: '2001-01-01T00:00:00Z', path: '/kept' } as const;
  const kept = [
    { ...entry, id: 'part', only: 'a' },
    { ...entry, id: 'earlier', uid: 'other', time: '2002-01-01T00:00:00Z' },
  ];
  world.states.onReport('n2', { ...present(world.states.current.get('n2'), 'n2 has reported'), kept });
  const asked: string[] = [];
  const openStream: FileParts['tunnels']['openStream'] = async (node, orderFor) => {
    const order = orderFor('');
    assert(order.type === 'volumes.files', 'it is about files');
    const { action, data, path } = order.request;
    asked.push(`${action} ${data.kind} ${path} on ${node}`);
    return new Duplex({
      write: (_chunk, _encoding, done) => done(),
      read() {
        if (path === 'absent') this.destroy(new Error('NOT_FOUND: It is absent.'));
        else for (const part of [outputs[action], null]) this.push(part);
      },
    });
  };
  return {
    world,
    asked,
    ask: await followerOf(world, {
      streams: { openStream, assertReachable: () => {}, attach: () => {} },
      ...parts,
    }),
  };
}

test('files are read on the node that has the data, also while the owner is gone', async () => {
  const { world, asked, ask } = await started();
  await ask(list, '200', { query: 'path=/d//./e/' });
  for (const route of [list, download]) {
    await ask(route, '404 NOT_FOUND', { query: 'path=absent' });
    await ask(route, '422 INVALID', { query: 'path=../a' });
  }
  world.cut('n1');
  await ask(list, '409 CONFLICT');
  await ask(restore, '409 CONFLICT', { body: { at: 'part', path: 'a' } });
  expect(await ask(download, '200', { query: 'at=part&path=a' })).toBe(42);
  expect([asked[0], asked.at(-1)]).toEqual(['list live d/e on n1', 'download kept a on n2']);
});

test('a repeated request restores a path once', async () => {
  const { asked, ask } = await started();
  await ask(restore, '422 INVALID', { body: { at: 'part', path: '/' } });
  const once = { headers: { 'idempotency-key': 'once' }, body: { at: 'part', path: 'a' } };
  await ask(restore, '202', once);
  const { id } = await ask<PathRestore>(restore, '202', once);
  expect(await ask(progress, '200', { path: { name: 'data', id } })).toMatchObject({ result: { files: 1 } });
  expect(asked).toEqual(['restore live a on n1', 'send kept a on n2']);
  await ask(progress, '404 NOT_FOUND');
});

test('no file is restored into data that an operation is about to replace', async () => {
  const { world, asked, ask } = await started();
  const sources = { data: { kind: 'path', path: '/srv/old' } } as const;
  world.run({ kind: 'volume.begin', id: 'held', operation: 'import', name: 'data', to: 'n1', sources });
  expect(await ask(restore, '409 CONFLICT', { body: { at: 'part', path: 'a' } })).toMatchObject({
    detail: expect.stringContaining('the import of the volume data has not ended'),
  });
  expect(asked).toEqual([]);
});

test('replaced files are never restored as a volume or an app', async () => {
  const { ask } = await started();
  const whole = 'post /api/volumes/{name}/restore';
  const refusal = { detail: expect.stringContaining('has only "a"') };
  const body = { at: 'part' };
  expect(await ask(whole, '409 CONFLICT', { body })).toMatchObject(refusal);
  expect(
    await ask('post /api/apps/{name}/volumes/restore', '409 CONFLICT', { path: { name: 'shop' }, body }),
  ).toMatchObject(refusal);
  await ask(whole, '404 NOT_FOUND', { body: { at: '2001-06-01T00:00:00Z' } });
});

test.for([
  ['readonly', 'part'],
  ['developer', 'earlier'],
])('the role %s gets no file of the entry %s', async ([role, at]) => {
  const { asked, ask } = await started({
    access: { ...everyone, isLocked: () => true, machineOf: () => ({ role: 'peer', name: 'pi-1' }) },
  });
  const headers = { 'orion-caller': `${role} ann` };
  for (const route of [list, download]) await ask(route, '403 FORBIDDEN', { headers, query: `at=${at}` });
  await ask(restore, '403 FORBIDDEN', { headers, body: { at, path: 'a' } });
  expect(asked).toEqual([]);
  for (const history of [
    await ask('get /api/volumes/{name}/history', '200', { headers }),
    await ask('get /api/apps/{name}/volumes/history', '200', { headers, path: { name: 'shop' } }),
  ])
    expect(JSON.stringify(history)).toContain(role === 'readonly' ? '"only":"some files"' : '"only":"a"');
});

test('a download that fails after its last byte is cut short, and its name stays text', async () => {
  const stream = {
    start: vi.fn<() => void>(),
    write: vi.fn<() => Promise<void>>(),
    end: vi.fn<() => void>(),
  };
  async function* output(): AsyncGenerator<Buffer> {
    yield* ['4\nab', 'cd'].map((text) => Buffer.from(text));
    throw new Error('It has changed.');
  }
  await sendDownload(stream, `d/ü";'.html`, output());
  const disposition = `attachment; filename="____.html"; filename*=UTF-8''%C3%BC%22%3B%27.html`;
  expect(stream.start.mock.calls).toMatchObject([
    [200, { 'content-length': '4', 'content-disposition': disposition }, expect.anything()],
  ]);
  expect([stream.write.mock.calls, stream.end.mock.calls]).toEqual([
    [[Buffer.from('ab')]],
    [[expect.any(Error)]],
  ]);
});

test('a text comes with its checksum, and a wrong path gets its error before a tar file begins', async () => {
  const { ask } = await started();
  expect(await ask(text, '200', { query: 'path=a' })).toEqual({
    text: '42',
    sha256: createHash('sha256').update('42').digest('hex'),
  });
  await ask(text, '404 NOT_FOUND', { query: 'path=absent' });
  await ask(download, '404 NOT_FOUND', { query: 'path=absent&format=tar' });
  await ask(download, '400 MALFORMED', { query: 'format=zip' });
});

test.for(['2\n\xff\xfe', '2\na\0', '2000000\nlong'])('the file %j is not opened as text', async (output) => {
  await expect(readText('a', Readable.from([Buffer.from(output, 'latin1')]))).rejects.toMatchObject({
    code: 'INVALID',
  });
});

test('a tar file that fails is cut short', async () => {
  const stream = { start: () => {}, write: async () => {}, end: vi.fn<() => void>() };
  async function* output(): AsyncGenerator<Buffer> {
    yield Buffer.alloc(512);
    throw new Error('It has changed.');
  }
  await sendTar(stream, 'd.tar', output());
  expect(stream.end.mock.calls).toEqual([[expect.any(Error)]]);
});
