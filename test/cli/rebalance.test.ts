// `orion rebalance`: what would move, the moves one after another, and why it ends early.

import { expect, test } from 'vitest';
import type { Assignment } from '../../src/model/objects.ts';
import type { PlannedMove } from '../../src/protocol/api/rebalance.ts';
import { type Canned, FakeApi, problem } from './fake-api.ts';
import { assignment, service } from './objects.ts';
import { orion } from './terminal.ts';

async function ask(answers: Readonly<Record<string, Canned>>, ...args: readonly string[]) {
  const api = await FakeApi.start(answers);
  return { api, ...(await orion(['rebalance', ...args, '--peers', api.url])) };
}

const moves: readonly PlannedMove[] = [
  { service: 'hello', index: 0, assignment: 'hello-0', from: 'pi-1', to: 'pi-3' },
  { service: 'web', index: 2, assignment: 'web-2', from: 'pi-1', to: 'pi-2' },
];

const replacementOf = ({ service: name, index, to }: PlannedMove, reason?: string): Assignment => {
  const one = assignment(`${name}-${index}-new`, reason);
  return { ...one, spec: { ...one.spec, service: name, index, node: to } };
};

test('a dry run lists the moves and moves nothing', async () => {
  const { api, exitCode, stdout } = await ask({ 'GET /api/rebalance': { body: { moves } } }, '--dry-run');
  expect([exitCode, stdout]).toEqual([
    0,
    'service/hello: replica 0 from pi-1 to pi-3 (dry run)\nservice/web: replica 2 from pi-1 to pi-2 (dry run)\n',
  ]);
  expect(api.asked.map(({ method }) => method)).toEqual(['GET']);
  const { stdout: json } = await ask(
    { 'GET /api/rebalance': { body: { moves } } },
    '--dry-run',
    '-o',
    'json',
  );
  expect(JSON.parse(json)).toEqual({ moves });
  const even = await ask({ 'GET /api/rebalance': { body: { moves: [] } } }, '--dry-run');
  expect([even.exitCode, even.stdout]).toEqual([0, 'nodes are even (dry run)\n']);
});

test('each move is planned anew once the one before is over', async () => {
  const plans = [moves, moves.slice(1), []];
  const { api, exitCode, stdout, stderr } = await ask({
    get 'GET /api/rebalance'() {
      return { body: { moves: plans.shift() } };
    },
    'POST /api/services/hello/move': { body: service('hello') },
    'POST /api/services/web/move': { body: service('web') },
    'GET /api/assignments': {
      body: { items: moves.map((move) => replacementOf(move)), resourceVersion: '9' },
    },
  });
  expect([exitCode, plans]).toEqual([0, []]);
  expect(stdout).toBe(
    'service/hello: replica 0 from pi-1 to pi-3\nservice/web: replica 2 from pi-1 to pi-2\n',
  );
  expect(stderr).toContain('service/web: replica 2 from pi-1 to pi-2 ...');
  const posted = api.asked.filter(({ method }) => method === 'POST').map(({ body }) => JSON.parse(body));
  expect(posted).toEqual([
    { index: 0, node: 'pi-3' },
    { index: 2, node: 'pi-2' },
  ]);
});

test('a replacement that does not run ends it', async () => {
  const [move] = moves as readonly [PlannedMove];
  const failed = replacementOf(move, 'CRASH_LOOP');
  const { api, exitCode, stderr } = await ask({
    'GET /api/rebalance': { body: { moves } },
    'POST /api/services/hello/move': { body: service('hello') },
    'GET /api/assignments': {
      body: { items: [{ ...failed, status: { ...failed.status, state: 'failed' } }], resourceVersion: '9' },
    },
  });
  expect(exitCode).toBe(5);
  expect(stderr).toMatch(/hello-0 on pi-3 .*not running.* CRASH_LOOP/);
  expect(api.asked.filter(({ method }) => method === 'POST')).toHaveLength(1);
});

test('a refused move is told, and nothing else is tried', async () => {
  const { exitCode, stderr } = await ask({
    'GET /api/rebalance': { body: { moves } },
    'POST /api/services/hello/move': problem(409, 'CONFLICT', 'Replica 0 of "hello" is not moved: no.'),
  });
  expect([exitCode, stderr]).toEqual([5, expect.stringContaining('Replica 0 of "hello" is not moved: no.')]);
});

test.each([[['all']], [['--dry-run=maybe']], [['-o', 'xml']]])('%j is refused', async (args) => {
  const { exitCode, stderr } = await orion(['rebalance', ...args]);
  expect([exitCode, stderr]).toEqual([2, expect.stringContaining('error: ')]);
});
