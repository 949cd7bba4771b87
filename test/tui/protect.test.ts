// The confirmation of both UIs before they protect an app, and their request after it.

import { expect, test } from 'vitest';
import type { OrionClient } from '../../src/client/client.ts';
import { foreseeProtection, type Plan } from '../../src/importing/protect-running.ts';
import type { Obstacle } from '../../src/protocol/api/apps.ts';
import { subjectOf } from '../../src/views/apps/subject.ts';
import { World } from '../../src/views/model/world.ts';
import { requestsOf } from './driver.ts';

const conversion = { volume: 'data', source: { kind: 'path', path: '/srv/data' } } as const;
const rows = [{ title: '/srv/data', result: 'copied', conversion }];
const firstCopy: Obstacle = { kind: 'no-copy', message: 'it has no copy yet', isPassing: true };
const lacksPath: Obstacle = { kind: 'no-node', message: 'pi-2 lacks /srv/music' };

async function dialogFor(chosen: Plan['rows'], obstacles: readonly Obstacle[], protects: readonly string[]) {
  const client = { planProtection: async () => ({ protects, app: { status: { obstacles } } }) };
  const subject = subjectOf(
    { name: 'shop', services: [], jobs: [] },
    { view: undefined, world: new World(), nowMs: 0 },
  );
  const { lines, writes } = await foreseeProtection(client as unknown as OrionClient, subject, {
    node: 'pi-1',
    rows: chosen,
  });
  return {
    text: lines.map(({ text }) => text).join('\n'),
    requests: requestsOf(writes.map((write) => ({ kind: 'write', write }))),
  };
}

test('an app that will survive gets its failover by the request that begins the copy', async () => {
  expect(await dialogFor(rows, [firstCopy], ['shop'])).toEqual({
    text: expect.stringContaining('continues on another one'),
    requests: [['convert', 'shop', { node: 'pi-1', volumes: [conversion], protects: ['shop'] }]],
  });
});

test('an app that will not survive is promised no failover', async () => {
  const { text, requests } = await dialogFor(rows, [lacksPath, firstCopy], []);
  expect(text).toMatch(/still not survive[^]*pi-2 lacks \/srv\/music/);
  expect(text).not.toMatch(/continues on another|no copy yet/);
  expect(requests).toEqual([['convert', 'shop', expect.objectContaining({ protects: [] })]]);
});

test('without data to convert, only the failover is set, and only if it would work', async () => {
  expect((await dialogFor([], [], ['shop'])).requests).toEqual([['protectApp', 'shop']]);
  expect((await dialogFor([], [lacksPath], [])).requests).toEqual([]);
});
