// `orion rollout promote|pause|resume|abort`.

import { expect, test } from 'vitest';
import { FakeApi, problem } from './fake-api.ts';
import { service } from './objects.ts';
import { orion } from './terminal.ts';

test.each(['promote', 'pause', 'resume', 'abort'])('rollout %s sends what was asked', async (action) => {
  const api = await FakeApi.start({ 'POST /api/services/hello/rollout': { body: service('hello') } });
  const { exitCode, stdout } = await orion(['rollout', action, 'hello', '--peers', api.url]);
  expect([exitCode, stdout]).toEqual([0, expect.stringMatching(/^service\/hello .*\n$/)]);
  expect(api.asked.map(({ body }) => JSON.parse(body))).toEqual([{ action }]);
  const named = await orion(['rollout', action, 'hello', '-o', 'name', '--peers', api.url]);
  expect(named.stdout).toBe('service/hello\n');
});

test('without a rollout under way, the answer of the cluster is told', async () => {
  const detail = 'No rollout of "hello" is under way.';
  const api = await FakeApi.start({
    'POST /api/services/hello/rollout': problem(409, 'CONFLICT', detail),
  });
  const { exitCode, stderr } = await orion(['rollout', 'promote', 'hello', '--peers', api.url]);
  expect([exitCode, stderr]).toEqual([5, expect.stringContaining(detail)]);
});

test.each([[['promote']], [['pause', 'a', 'b']], [['continue', 'hello']]])('%j is refused', async (args) => {
  const { exitCode, stderr } = await orion(['rollout', ...args]);
  expect([exitCode, stderr]).toEqual([2, expect.stringContaining('error: ')]);
});
