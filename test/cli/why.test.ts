import { expect, onTestFinished, test } from 'vitest';
import { FakeApi, type Canned } from './fake-api.ts';
import { assignment, node, service } from './objects.ts';
import { orion } from './terminal.ts';

const listOf = (...items: readonly object[]): Canned => ({ body: { items, resourceVersion: '7' } });

test('why says what a replica waits for, and does not call that a failure', async () => {
  const one = assignment('hello-0-17');
  const status = { ...one.status, state: 'starting', reason: 'WAITING', message: 'it waits for its image' };
  const api = await FakeApi.start({
    'GET /api/services': listOf(service('hello')),
    'GET /api/assignments': listOf({ ...one, status }),
    'GET /api/nodes': listOf(node('pi-1', '10.0.0.1')),
    'GET /api/events': listOf(),
  });
  onTestFinished(() => api.stop());
  const { stdout } = await orion(['why', 'hello-0-17', '--peers', api.url]);
  expect(stdout).toMatch(/^assignment\/hello-0-17: replica 2 is starting \(WAITING\)\n/);
  expect(stdout).toMatch(/ WAITING +-\n {2}hello-0-17: it waits for its image\n/);
});
