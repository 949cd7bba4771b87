// The command line for jobs, against a real peer and agent.

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { Job } from '../../src/model/objects.ts';
import { orion, type Outcome } from '../cli/terminal.ts';
import { Cluster } from './cluster.ts';

const manifest = `
apiVersion: orion/v1
kind: Config
metadata: { name: chores }
spec:
  jobs:
    - { name: echo, path: /, command: [sh, -c, 'echo "$WORD $1"; exit $CODE', sh], env: { CODE: "0" } }
    - { name: slow, path: /, command: [sleep, "600"], overlap: forbid, onIsolation: keep }
    - { name: picky, path: /, command: ["true"], placement: { labels: { disk: tape } } }
`;

let cluster: Cluster;

const call = (args: readonly string[], input = ''): Promise<Outcome> =>
  orion(args, { ORION_PEERS: cluster.peerUrls().join() }, {}, { input });
const typed = (line: string, input?: string): Promise<Outcome> => call(line.split(' '), input);
const output = async (line: string): Promise<string> => (await typed(line)).stdout;
const shows = (line: string, text: RegExp): Promise<boolean> =>
  cluster.until(`${line} shows ${text}`, async () => text.test(await output(line)));

beforeAll(async () => {
  cluster = await Cluster.start({ peers: 1 });
  await cluster.atHighestLevel();
  expect(await typed('apply -f -', manifest)).toMatchObject({ exitCode: 0 });
});

afterAll(() => cluster.stop());

test("run -f has the run's output and exit code, and the other commands show both afterwards", async () => {
  expect(await typed('run echo -f -e WORD=good -- --day')).toMatchObject({
    exitCode: 0,
    stdout: 'good --day\n',
  });
  expect(await typed('run job/echo -f -e WORD=bad -e CODE=42 luck')).toEqual({
    exitCode: 42,
    stdout: 'bad luck\n',
    stderr: expect.stringContaining('run/echo-2 failed'),
  });
  expect(await output('get jobs')).toMatch(/echo +on demand +0 +\w+ ago +failed/);
  expect(await output('get runs')).toMatch(/echo-1 +succeeded +0 .*\necho-2 +failed +42 /);
  expect(await output('logs job/echo')).toMatch(/good --day\n.*bad luck/s);
  expect(await output('describe job echo')).toMatch(/Runs:\n.*\necho-1 /);
  expect(await output('describe run echo-2')).toMatch(/Exit code: +42.*Last output: +bad luck/s);
  for (const name of ['job/echo', 'echo', 'run/echo-2'])
    expect(await output(`why ${name}`)).toMatch(/^job\/echo: failed\nCause: +run echo-2 failed/);
});

test('cancel ends the running and the waiting run of a job, and run -f then fails', async () => {
  const followed = typed('run slow -f');
  await shows('get runs', /slow-1 +running/);
  expect(await output('run slow')).toBe('run/slow-2 created\n');
  expect(await output('cancel job/slow')).toBe('run/slow-2 cancelled\nrun/slow-1 cancelled\n');
  const { exitCode, stderr } = await followed;
  expect(stderr).toContain('run/slow-1 was cancelled');
  expect(exitCode).not.toBe(0);
});

test('an exported job is unchanged when it is applied', async () => {
  const text = await output('export job/slow echo');
  expect(text).toContain('"chores" has more jobs');
  expect((await typed('apply -f -', text)).stdout.trim().split('\n').toSorted()).toEqual([
    'job/echo unchanged',
    'job/slow unchanged',
  ]);
});

test('why names what a waiting run lacks, and run -f ends when its job is deleted', async () => {
  onTestFinished(async () => void (await typed('apply -f -', manifest)));
  const followed = typed('run picky -f');
  await shows('why job/picky', /picky-1 fits no node.*node-1 +labels: lacks disk=tape/s);
  expect(await output('delete job picky')).toBe('job/picky deleted\n');
  expect(await followed).toMatchObject({ exitCode: 1, stderr: expect.stringContaining('was deleted') });
});

test('start --every makes a job of a file, and keeps its variables and zone when the schedule changes', async () => {
  mkdirSync(join(cluster.directory, 'app'));
  const file = join(cluster.directory, 'app', 'report.js');
  writeFileSync(file, 'console.log(process.env.WORD)');
  const first = await call([
    'start',
    file,
    '--every',
    '* * * * * *',
    '--time-zone',
    'Asia/Tokyo',
    '-e',
    'WORD=hi',
  ]);
  expect(first.stdout).toBe('job/report created\n');
  await shows('logs job/report', / hi\n/);
  await call(['start', file, '--every', '@yearly']);
  const { spec } = (await cluster.get<Job>('/api/jobs/report')).body;
  expect(spec).toMatchObject({ schedule: ['@yearly'], timeZone: 'Asia/Tokyo', env: { WORD: 'hi' } });
  await shows('get jobs', /report +@yearly .* in \d+[dhms] /);
});

test.each([
  ['run nope', 1, '"nope"'],
  ['run service/echo', 2, 'is not a valid job name'],
  ['run echo -e WORD', 2, 'write KEY=value'],
  ['cancel slow', 1, 'orion cancel job/slow'],
  ['logs slow', 1, 'orion logs job/slow'],
  ['stop slow', 1, 'orion cancel job/slow'],
  ['start slow', 2, 'orion run slow'],
  ['start alpine:3 --every daily', 2, '--every "daily": write'],
  ['start alpine:3 --every 0 3 * * *', 2, 'in quotes'],
  ['start alpine:3 --every @daily --port 80', 2, 'no --port'],
  ['start alpine:3 --every @daily --time-zone Mars', 2, 'unknown time zone'],
  ['start alpine:3 --every @daily --name slow', 5, 'belongs to the manifest "chores"'],
])('%s is refused', async (line, exitCode, text) => {
  expect(await typed(line)).toEqual({ exitCode, stdout: '', stderr: expect.stringContaining(text) });
});
