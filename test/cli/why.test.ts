import { expect, test } from 'vitest';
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
  const { stdout } = await orion(['why', 'hello-0-17', '--peers', api.url]);
  expect(stdout).toMatch(/^assignment\/hello-0-17: starting\nCause: +it waits for its image\n/);
  expect(stdout).not.toMatch(/fail|Next:/);
});

test('on a narrow terminal, why wraps the cause and drops its escape sequences', async () => {
  const one = assignment('hello-0-17');
  const error = 'FATAL: password authentication failed for user "shop" at db.orion.internal';
  const message = `exited with code 1; it wrote last:\n\x1b[31m${error}\x1b[0m\nshutting down`;
  const api = await FakeApi.start({
    'GET /api/services': listOf(service('hello')),
    'GET /api/assignments': listOf({
      ...one,
      status: { ...one.status, state: 'failed', reason: 'CRASHED', message },
    }),
    'GET /api/nodes': listOf(node('pi-1', '10.0.0.1')),
    'GET /api/events': listOf(),
  });
  const { stdout } = await orion(
    ['why', 'hello', '--peers', api.url],
    { NO_COLOR: '1' },
    {},
    { isTerminal: true, columns: 40 },
  );
  expect(stdout.split('\n').filter((line) => line.length > 40)).toEqual([]);
  expect(stdout.replaceAll(/\s+/g, ' ')).toContain(`crashing Cause: ${error} (exited with code 1)`);
});
