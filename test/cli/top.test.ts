import { expect, test } from 'vitest';
import type { Usage } from '../../src/protocol/agent/usage.ts';
import { FakeApi } from './fake-api.ts';
import { orion } from './terminal.ts';

const MiB = 2 ** 20;
const usage: Usage = {
  at: 1,
  nodes: [
    { node: 'pi-1', cpu: 0.5, memory: 512 * MiB, capacity: { cpu: 4, memory: 1024 * MiB } },
    { node: 'pi-2', cpu: 1.25, memory: 3, disk: 5 * MiB, capacity: { cpu: 4, memory: 9, disk: 10 * MiB } },
  ],
  replicas: [
    { service: 'api', index: 0, assignment: 'api-0-1', node: 'pi-1', restarts: 0 },
    {
      service: 'web',
      index: 0,
      assignment: 'web-0-2',
      node: 'pi-1',
      restarts: 3,
      cpu: 0.004,
      memory: 90 * MiB,
      eventLoopLagMs: 12,
      limits: { cpu: 0.5, memory: 128 * MiB },
    },
    { service: 'web', index: 1, assignment: 'web-1-3', node: 'pi-2', restarts: 0, cpu: 1.5, memory: 7 * MiB },
  ],
};

const top = async (...args: string[]): Promise<string> => topOf(usage, ...args);

async function topOf(body: object, ...args: string[]): Promise<string> {
  const api = await FakeApi.start({ 'GET /api/usage': { body } });
  const { exitCode, stdout, stderr } = await orion(['top', ...args, '--peers', api.url]);
  return exitCode === 0 ? stdout : `${exitCode} ${stderr}`;
}

test('top shows replicas, those that use most first', async () => {
  expect(await top()).toBe(`\
REPLICA  NODE  CPU    MEMORY      RESTARTS  LAG
web/1    pi-2  1.5    7Mi         0         -
web/0    pi-1  0/0.5  90Mi/128Mi  3         12ms
api/0    pi-1  -      -           0         -
`);
  expect(await top('services', 'web', '--sort', 'memory', '-o', 'name')).toBe(
    'assignment/web-0-2\nassignment/web-1-3\n',
  );
  expect(await top('api', '-o', 'json')).toBe(
    `${JSON.stringify(usage.replicas.slice(0, 1), undefined, 2)}\n`,
  );
});

test('top nodes shows nodes', async () => {
  expect(await top('nodes')).toBe(`\
NODE  CPU     MEMORY     DISK
pi-2  1.25/4  3B/9B      5Mi/10Mi
pi-1  0.5/4   512Mi/1Gi  -
`);
});

test('top nodes shows what graphics processors do, where there are some', async () => {
  const gpus = [{ id: 'a', vendor: 'nvidia', model: 'A100', memory: 40 * 1024 * MiB }];
  const node = { node: 'pi-3', cpu: 0, memory: 0, capacity: { cpu: 4, memory: 9, gpus } };
  const busy = { ...node, gpus: [{ id: 'a', load: 0.25, memory: 2048 * MiB, celsius: 41 }] };
  expect(await topOf({ ...usage, nodes: [busy] }, 'nodes')).toBe(`\
NODE  CPU  MEMORY  DISK  GPUS
pi-3  0/4  0B/9B   -     25% 2Gi/40Gi 41°C
`);
});

test.each([
  [['nodes', 'pi-1'], 'top nodes takes no name'],
  [['nodes', '--sort', 'lag'], 'nodes are sorted by cpu or memory'],
  [['--sort', 'memroy'], 'did you mean "memory"?'],
  [['service', 'web'], 'did you mean "services"?'],
])('%j is refused with the remedy', async (args, problem) => {
  const said = await top(...args);
  expect([said.slice(0, 2), said]).toEqual(['2 ', expect.stringContaining(problem)]);
});

test('a service that does not exist is an error', async () => {
  expect(await top('wbe')).toMatch(/^1 error: /);
});
