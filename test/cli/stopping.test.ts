// `orion stop` and `orion start` of services, and what other commands say of a stopped one.

import { expect, test } from 'vitest';
import { like } from '../wording.ts';
import { FakeApi } from './fake-api.ts';
import { service } from './objects.ts';
import { orion } from './terminal.ts';

const stopped = { ...service('web'), spec: { ...service('web').spec, replicas: 3, stopped: true as const } };

async function apiWith(answers: Parameters<typeof FakeApi.start>[0]): Promise<FakeApi> {
  const api = await FakeApi.start(answers);
  return api;
}

test('stop names the replicas that come back; start runs them', async () => {
  const api = await apiWith({
    'GET /api/services/web': { body: stopped },
    'POST /api/services/web/stop': { body: stopped },
    'POST /api/services/web/start': { body: service('web') },
  });
  const stop = await orion(['stop', 'service/web', '--peers', api.url]);
  expect([stop.exitCode, stop.stdout]).toEqual([0, like('service/web stopped … 3 … orion start web\n')]);
  const start = await orion(['start', 'web', '--peers', api.url]);
  expect([start.exitCode, start.stdout]).toEqual([0, 'service/web started\n']);
});

test('nothing is stopped when one of the services is not there', async () => {
  const api = await apiWith({ 'GET /api/services/web': { body: service('web') } });
  const { exitCode, stderr } = await orion(['stop', 'web', 'wbe', '--peers', api.url]);
  expect([exitCode, stderr]).toEqual([1, expect.stringContaining('/api/services/wbe')]);
  expect(api.asked.filter(({ method }) => method !== 'GET')).toEqual([]);
});

test('scale says that the service stays stopped', async () => {
  const api = await apiWith({ 'POST /api/services/web/scale': { body: stopped } });
  const { stdout } = await orion(['scale', 'web', '3', '--peers', api.url]);
  expect(stdout).toEqual(like('service/web scaled to 3 … stopped … orion start web\n'));
});

test('why explains an app that the leader does not list', async () => {
  const api = await apiWith({
    'GET /api/services': { body: { items: [stopped], resourceVersion: '7' } },
  });
  const { exitCode, stdout, stderr } = await orion(['why', 'app/web', '--peers', api.url]);
  expect([exitCode, stderr, stdout]).toEqual([0, '', expect.stringMatching(/service\/web +stopping/)]);
});
