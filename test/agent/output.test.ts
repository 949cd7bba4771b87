// What a replica writes is in its log: all of it, in order, whichever way a program takes to its output.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readRun } from '../../agent/runtimes/process/shim.ts';
import { until } from '../e2e/until.ts';
import { agentFor, assigned, gateway, script } from './rig.ts';

const shell = (source: string): ReturnType<typeof script> =>
  script('', { command: ['/bin/sh', '-c', source], restart: 'never' });

test('output by inherited descriptor and by path, truncating or appending, from any descendant, is complete and in order', async () => {
  const leader = await gateway();
  const { dataDir } = await agentFor(leader);
  const ways = [
    'echo 1',
    'echo 2 > /dev/stderr',
    'echo 3 >> /dev/stdout',
    'echo 4 >&2',
    'sh -c "echo 5 > /dev/stdout"',
    '(echo 6 > /proc/self/fd/2)',
    `"${process.execPath}" -e 'require("fs").writeFileSync("/dev/stderr", "7\\n")'`,
    'echo 8',
  ];
  leader.desire(assigned('a', shell(ways.join('\n'))));
  await leader.status('a', { state: 'exited', reason: 'COMPLETED' });
  expect(readFileSync(join(dataDir, 'logs', 'a.log'), 'utf8')).toBe('1\n2\n3\n4\n5\n6\n7\n8\n');
});

test('more than a pipe holds arrives whole before the end is reported', async () => {
  const leader = await gateway();
  const { dataDir } = await agentFor(leader);
  leader.desire(assigned('a', shell('i=0; while [ $i -lt 20000 ]; do i=$((i+1)); echo "line $i"; done')));
  const end = await leader.status('a', { state: 'exited' });
  expect(end.message).toMatch(/line 20000$/);
  const lines = readFileSync(join(dataDir, 'logs', 'a.log'), 'utf8')
    .split('\n')
    .slice(0, -1);
  expect(lines).toEqual(Array.from({ length: 20_000 }, (_, i) => `line ${i + 1}`));
});

test('a service writes on after the process that carries its output was killed', async () => {
  const leader = await gateway();
  const { dataDir } = await agentFor(leader);
  leader.desire(assigned('a', script('let n = 0; setInterval(() => console.log(n++), 5)')));
  const { pid } = await leader.status('a', { state: 'running' });
  const { relay } = readRun(join(dataDir, 'replicas', 'a.run')) ?? {};
  const carriers = readFileSync(`/proc/${relay?.pid}/task/${relay?.pid}/children`, 'utf8').trim();
  process.kill(Number(carriers), 'SIGKILL');
  const log = join(dataDir, 'logs', 'a.log');
  const size = readFileSync(log).length;
  await until('its output goes on', () => readFileSync(log).length > size + 100);
  expect(leader.statuses.at(-1)).toMatchObject({ state: 'running', pid });
});
