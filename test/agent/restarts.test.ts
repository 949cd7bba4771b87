import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { lastLinesOf } from '../../agent/logs/last-lines.ts';
import { agentFor, assigned, forever, gateway, quick, script, temporaryDirectory } from './rig.ts';

test('restarts are marked in the log, and a repeated failure is reported until the replica has recovered', async () => {
  const leader = await gateway();
  const { dataDir } = await agentFor(leader, { timing: { ...quick, stableMs: 5_000 } });
  const counter = JSON.stringify(join(temporaryDirectory(), 'starts'));
  const source = `import('node:fs').then((fs) => {
    fs.appendFileSync(${counter}, 'x');
    const { size } = fs.statSync(${counter});
    if (size < 3) { console.log('start ' + size); process.exit(size); }
  }); ${forever}`;
  leader.desire(assigned('a', script(source)));
  const restarted = await leader.status('a', { state: 'starting', restarts: 2 });
  expect(restarted.message).toMatch(
    /^restarted after CRASH\w+: exited with code 2; it wrote last:\nstart 2$/,
  );
  await leader.status(
    'a',
    ({ state, restarts, message }) => state === 'running' && restarts === 2 && message === undefined,
  );
  expect(readFileSync(join(dataDir, 'logs', 'a.log'), 'utf8')).toBe(
    'start 1\n[orion] restart 1: exited with code 1\nstart 2\n[orion] restart 2: exited with code 2\n',
  );
});

test.each([
  ['a stack trace', '    at load (main.js:2)', true],
  ['a coloured stack trace', '\u001b[90m    at load (main.js:2)\u001b[39m', true],
  ['ordinary output', 'GET / 200', false],
])('an error that is followed by %s', (_, line, isQuoted) => {
  const lines = lastLinesOf({
    last: () => ['TypeError: no user', ...Array.from({ length: 30 }, () => line), 'bye'],
  });
  expect([lines.length, lines.includes('TypeError: no user'), lines.at(-1)]).toEqual([10, isQuoted, 'bye']);
});
