// What the CLI shows of checks for updates that fail, take long, or only report a version.

import { expect, test } from 'vitest';
import { FakeApi } from './fake-api.ts';
import { service } from './objects.ts';
import { orion } from './terminal.ts';

test('`get updates` warns of a service that could not be checked', async () => {
  const web = service('web');
  const update = { problem: 'the registry is down', failedChecks: 1 };
  const items = [{ ...web, status: { ...web.status, update } }];
  const api = await FakeApi.start({ 'GET /api/services': { body: { items, resourceVersion: '7' } } });
  const { stdout, stderr } = await orion(['get', 'updates', '-o', 'json', '--peers', api.url]);
  expect(JSON.parse(stdout)).toEqual({ items: [] });
  expect(stderr).toMatch(/^warning: .* web .*the registry is down\n$/);
});

test('`update --check` continues a check until it has ended', async () => {
  const none = { items: [], problems: [], warnings: [] };
  const responses = [{ ...none, problems: ['slow'], continuation: 'a' }, none];
  const api = await FakeApi.start({
    get 'POST /api/updates/check'() {
      return { body: responses.shift() };
    },
  });
  const { stdout, stderr } = await orion(['update', '--check', '--peers', api.url]);
  expect([stdout, stderr]).toEqual(['no updates found\n', '']);
  expect(api.asked.map(({ body }) => body)).toEqual(['{}', '{"continuation":"a"}']);
});

test('`update` lists a higher version that is only reported, and starts nothing', async () => {
  const higher = [{ service: 'web', app: 'web', current: 'web:1.0', available: 'web:1.1', note: 'no range' }];
  const api = await FakeApi.start({
    'POST /api/updates/check': { body: { items: [], higher, problems: [], warnings: [] } },
  });
  const { stdout } = await orion(['update', 'service/web', '--yes', '--peers', api.url]);
  expect(stdout).toMatch(/web:1\.0 +1\.1 +no range\n$/);
  expect(api.asked).toHaveLength(1);
});
