// `orion plan --lose NODE`: what the loss of a node would mean.

import { expect, test } from 'vitest';
import type { LossResponse } from '../../src/protocol/api/api.ts';
import { FakeApi, problem } from './fake-api.ts';
import { orion } from './terminal.ts';

async function losing(placement: LossResponse['placement'], ...args: readonly string[]) {
  const api = await FakeApi.start({ 'GET /api/nodes/pi-2/loss': { body: { placement } } });
  return orion(['plan', '--lose', 'pi-2', ...args, '--peers', api.url]);
}

const housed = { service: 'hello', index: 0, node: 'pi-1' };
const homeless = { service: 'db', index: 1, node: null, reason: '2 node(s) lack memory' };

test('it lists where each replica would go, and exits with 0 if all have room', async () => {
  expect(await losing([housed])).toEqual({
    exitCode: 0,
    stdout: 'service/hello: replica 0 on pi-1\nwithout pi-2, every replica has a node\n',
    stderr: '',
  });
});

test('a replica without room is named with the reason, and the exit code is 1', async () => {
  const { exitCode, stdout } = await losing([housed, homeless]);
  expect([exitCode, stdout]).toEqual([
    1,
    'service/hello: replica 0 on pi-1\nservice/db: replica 1 nowhere: 2 node(s) lack memory\nwithout pi-2, 1 replica(s) fit no node\n',
  ]);
});

test.each([
  ['failsOver', 0, ''],
  ['losesCopy', 0, ''],
  ['waits', 1, ', and 1 volume would be unavailable'],
  ['lost', 1, ', and 1 volume would be unavailable'],
])('a volume with the outcome %s is listed, and the exit code is %i', async (outcome, exitCode, verdict) => {
  const body = { placement: [], volumes: [{ name: 'db', outcome, text: 'has this fate' }] };
  const api = await FakeApi.start({ 'GET /api/nodes/pi-2/loss': { body } });
  expect(await orion(['plan', '--lose', 'pi-2', '--peers', api.url])).toMatchObject({
    exitCode,
    stdout: `volume/db has this fate\nwithout pi-2, every replica has a node${verdict}\n`,
  });
});

test('programs get the answer as JSON or as names', async () => {
  const { exitCode, stdout } = await losing([housed, homeless], '-o', 'json');
  expect([exitCode, JSON.parse(stdout)]).toEqual([1, { placement: [housed, homeless] }]);
  expect((await losing([housed, homeless], '-o', 'name')).stdout).toBe('service/hello/0\nservice/db/1\n');
});

test('a node that there is not is an error', async () => {
  const detail = 'There is no node "pi-2".';
  const api = await FakeApi.start({ 'GET /api/nodes/pi-2/loss': problem(404, 'NOT_FOUND', detail) });
  const { exitCode, stderr } = await orion(['plan', '--lose', 'pi-2', '--peers', api.url]);
  expect([exitCode, stderr]).toEqual([1, expect.stringContaining(detail)]);
});

test.each([[[]], [['pi-2']], [['--lose']]])('plan %j is refused', async (args) => {
  const { exitCode, stderr } = await orion(['plan', ...args]);
  expect([exitCode, stderr]).toEqual([2, expect.stringContaining('error: ')]);
});
