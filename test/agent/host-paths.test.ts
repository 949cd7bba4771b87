// Covering and returning a converted path, without mounts. test/apps/compose-files.test.ts has those.

import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { bootTag } from '../../agent/boot.ts';
import { returnPaths } from '../../agent/volumes/host-paths/leaving.ts';
import { readRecord } from '../../agent/volumes/host-paths/record.ts';
import { ask, type PathRequest } from '../../agent/volumes/host-paths/request.ts';
import { removeTestDirectory } from '../e2e/leftovers.ts';
import { until } from '../e2e/until.ts';

function machine() {
  const root = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'orion-paths-')));
  onTestFinished(() => removeTestDirectory(root));
  const at = (path: string): string => join(root, path);
  const put = (path: string, text: string): void => {
    fs.mkdirSync(dirname(at(path)), { recursive: true });
    fs.writeFileSync(at(path), text);
  };
  const [agentDirectory, uid] = [at('agent'), 'u1'];
  const order = {
    name: 'data',
    uid,
    app: 'notes',
    node: 'n1',
    path: at('notes/data'),
    isFile: false,
    view: 'volume',
    isUsed: true,
  } as const;
  put('notes/data/rows', 'january');
  put('agent/volumes/data/data/rows', 'june');
  put('agent/volumes/data/volume.json', JSON.stringify({ format: 1, uid, epoch: 1 }));
  return {
    order,
    at,
    put,
    read: (path: string): string => fs.readFileSync(at(path), 'utf8'),
    request: (more: Partial<PathRequest> = {}): Promise<unknown> =>
      ask({ agentDirectory, uid, order, wish: { kind: 'hide' }, ...more }),
  };
}

describe.skipIf(process.platform !== 'linux')('a converted path', () => {
  test('has only a note, until it gets its original back', async () => {
    const { at, read, request } = machine();
    await request();
    expect(fs.readdirSync(at('notes/data'))).toEqual(['ORION-README.txt']);
    await request({ order: undefined, wish: { kind: 'undo' } });
    expect([fs.readdirSync(at('notes/data')), read('notes/data/rows')]).toEqual([['rows'], 'january']);
  });

  test('the end of a lease takes a view away, unless a new lease or shell has followed', async () => {
    const { at, put, request } = machine();
    await request();
    const shown = { device: '0:0', root: '/nowhere', inode: '1' };
    const recordFile = 'agent/paths/u1.json';
    put(recordFile, JSON.stringify({ ...readRecord(at('agent'), 'u1'), shown }));
    const expiry = { leaseFile: at('lease'), tokenFile: at('token'), token: 'first', delay: 0 };
    const shownAfter = async (lease: number, token: string): Promise<unknown> => {
      put('lease', `${lease}\n`);
      put('token', `${token}\n`);
      await request({ order: undefined, expiry });
      return readRecord(at('agent'), 'u1')?.shown;
    };
    expect(await shownAfter(Number.MAX_SAFE_INTEGER, 'first')).toEqual(shown);
    expect(await shownAfter(0, 'second')).toEqual(shown);
    expect(await shownAfter(0, 'first')).toBeUndefined();
  });

  test('has no views after a boot, so that nothing needs to take them away', async () => {
    const { at, put, request } = machine();
    await request();
    const shownIn = (boot: string, path = at('notes/data'), root = '/nowhere'): unknown => {
      const shown = { device: '0:0', root, inode: '1', boot };
      put('agent/paths/u1.json', JSON.stringify({ ...readRecord(at('agent'), 'u1'), path, shown }));
      return readRecord(at('agent'), 'u1')?.shown?.boot;
    };
    expect(shownIn(bootTag())).toBe(bootTag());
    expect(shownIn('earlier')).toBeUndefined();
    // The mount table has the last word.
    expect(shownIn('earlier', '/proc', '/')).toBe('earlier');
  });

  test('passes on what the host has written after the last copy', async () => {
    const { at, put, read, request } = machine();
    const sinceMs = Date.now();
    for (const path of ['rows', 'scan', 'inbox/scan']) put(`notes/data/${path}`, 'too late');
    await request({ lastCopy: { data: at('agent/volumes/data/data'), sinceMs } });
    for (const path of ['rows', 'scan', 'inbox/scan'])
      expect(read(`agent/volumes/data/data/${path}`)).toBe('too late');
  });

  test('gets the current files when orion leaves, and has its original next to it', async () => {
    const { at, read, request } = machine();
    await request();
    expect(await returnPaths(at('agent'), false)).toEqual([expect.stringContaining('has the current data')]);
    const paths = ['notes/data', 'notes/data.before-orion', 'agent/volumes/data/data'];
    expect(paths.map((one) => read(`${one}/rows`))).toEqual(['june', 'january', 'june']);
  });

  test('keeps what the user has written since its return', async () => {
    const { at, put, read, request, order } = machine();
    await request();
    await returnPaths(at('agent'), false);
    const returnedMs = Date.now();
    await until('the change is later than the return', () => {
      put('notes/data/rows', 'july');
      return fs.statSync(at('notes/data/rows')).ctimeMs > returnedMs;
    });
    await expect(request()).rejects.toThrow('have changed since');
    expect(read('notes/data/rows')).toBe('july');

    // A new conversion has read that.
    await request({ order: { ...order, readAt: new Date().toISOString() } });
    expect(fs.readdirSync(at('notes/data'))).toEqual(['ORION-README.txt']);
  });

  test('follows its project only to its own note', async () => {
    const { at, put, read, request, order } = machine();
    await request();
    const recorded = (): string | undefined => readRecord(at('agent'), order.uid)?.path;
    fs.renameSync(at('notes'), at('moved'));
    put('other/ORION-README.txt', read('moved/data/ORION-README.txt').replaceAll('notes', 'other'));
    await request({ order: { ...order, path: at('other') } });
    expect(recorded()).toBe(at('notes/data'));
    await request({ order: { ...order, path: at('moved/data') } });
    expect(recorded()).toBe(at('moved/data'));
  });

  test('stays as it is if a link has taken its place', async () => {
    const { at, read, request } = machine();
    fs.renameSync(at('notes/data'), at('other'));
    fs.symlinkSync(at('other'), at('notes/data'));
    await expect(request()).rejects.toThrow('is not what was converted');
    expect(read('other/rows')).toBe('january');
  });
});
