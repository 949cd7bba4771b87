// What a client has already is not sent again: ETags of objects and lists, and If-None-Match.

import { beforeEach, describe, expect, test } from 'vitest';
import { assignmentRow, nodeRow, serviceRow, settingRow } from './fake-rows.ts';
import { app, peer, problemIn, useApi } from './harness.ts';

useApi();

const read = (url: string, known?: string) =>
  app.inject({ url, ...(known === undefined ? {} : { headers: { 'if-none-match': known } }) });

async function tagOf(url: string): Promise<string> {
  const answer = await read(url);
  expect(answer.statusCode).toBe(200);
  return String(answer.headers.etag);
}

const put = (name: string, labels: Record<string, string> = {}): void => {
  const row = settingRow(name, 'x', peer.view.appliedIndex + 1);
  const before = peer.view.settings.get(name);
  peer.write({ before, after: { ...row, metadata: { ...row.metadata, labels } } });
};

beforeEach(() => {
  peer.write({ after: serviceRow('hello') });
  peer.write({ after: nodeRow('pi-1') });
  peer.write({ after: assignmentRow('hello-0-1', { node: 'pi-1' }) });
  for (const name of ['a', 'b', 'c']) put(name, { half: name === 'a' ? 'first' : 'second' });
});

test.each([
  '/api/services',
  '/api/services/hello',
  '/api/nodes',
  '/api/nodes/pi-1',
  '/api/assignments',
  '/api/assignments/hello-0-1',
  '/api/settings',
  '/api/settings/a',
  '/api/settings?limit=2',
  '/api/settings?labelSelector=half%3Dfirst',
  '/api/settings?consistency=stale',
  '/api/events',
])('%s is 304 without a body for the ETag that it gave', async (url) => {
  const tag = await tagOf(url);
  for (const known of [tag, `"other", ${tag}`, `${tag},"other"`, `W/${tag}`.replace('W/W/', ''), '*']) {
    const answer = await read(url, known);
    expect([answer.statusCode, answer.body, answer.headers.etag]).toEqual([304, '', tag]);
    expect(answer.headers).toMatchObject({ 'x-orion-index': String(peer.view.appliedIndex) });
    expect(answer.headers['content-type']).toBeUndefined();
  }
  const head = await app.inject({ method: 'HEAD', url, headers: { 'if-none-match': tag } });
  expect(head.statusCode).toBe(304);
  for (const known of ['"other"', tag.replaceAll('"', ''), 'W/"', '']) {
    expect((await read(url, known)).statusCode).toBe(200);
  }
});

test('an object that changed is sent again, and one that is gone is absent', async () => {
  const tag = await tagOf('/api/settings/a');
  put('b');
  expect((await read('/api/settings/a', tag)).statusCode).toBe(304);
  put('a');
  const answer = await read('/api/settings/a', tag);
  expect([answer.statusCode, answer.headers.etag]).toEqual([200, `"${peer.view.appliedIndex}"`]);
  peer.write({ before: peer.view.settings.get('a') });
  expect(problemIn(await read('/api/settings/a', '*'))).toEqual([404, 'NOT_FOUND']);
});

describe('a list has another ETag', () => {
  test('when an object of it comes, changes or goes, and only then', async () => {
    const seen = new Set([await tagOf('/api/settings')]);
    for (const change of [
      () => put('d'),
      () => put('a'),
      () => peer.write({ before: peer.view.settings.get('d') }), // the newest: what is left is older
      () => peer.write({ before: peer.view.settings.get('b') }),
    ]) {
      change();
      const tag = await tagOf('/api/settings');
      expect(seen.has(tag)).toBe(false);
      seen.add(tag);
      peer.write({ after: serviceRow(`s-${seen.size}`) });
      expect((await read('/api/settings', tag)).statusCode).toBe(304);
    }
  });

  test('when the selected ones are others', async () => {
    const url = '/api/settings?labelSelector=half%3Dsecond';
    const tag = await tagOf(url);
    put('a', { half: 'first' });
    expect((await read(url, tag)).statusCode).toBe(304);
    put('c', { half: 'first' });
    expect((await read(url, tag)).statusCode).toBe(200);
  });

  test('when there is more behind its page, since the next page is of the same version', async () => {
    const last = await tagOf('/api/settings?limit=3');
    const first = await tagOf('/api/settings?limit=2');
    put('d');
    expect((await read('/api/settings?limit=3', last)).statusCode).toBe(200);
    expect((await read('/api/settings?limit=2', first)).statusCode).toBe(200);
  });

  test('for each of many objects', async () => {
    const rows = peer.view.settings.rows;
    for (let i = 0; i < 2_000; i += 1) rows.set(`s-${i}`, settingRow(`s-${i}`, 'x', 1));
    const tag = await tagOf('/api/settings');
    for (const name of ['s-0', 's-1999', 's-777']) {
      const before = rows.get(name)!;
      rows.set(name, settingRow(name, 'x', 2));
      expect(await tagOf('/api/settings')).not.toBe(tag);
      rows.set(name, before);
    }
    expect(await tagOf('/api/settings')).toBe(tag);
  });
});
