import { readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { dirname } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { ProcessRuntime } from '../../agent/runtimes/process/process-runtime.ts';
import { scriptFileOf } from '../../agent/runtimes/process/process.ts';
import { readRun } from '../../agent/runtimes/process/shim.ts';
import { until } from '../e2e/until.ts';
import { forever, isPidAlive, script } from './rig.ts';
import { handleOf, RuntimeRig, runtimeSuite } from './runtime-suite.ts';

const shell = (source: string): ReturnType<typeof script> =>
  script('', { command: ['/bin/sh', '-c', source, 'sh'], restart: 'never' });

const orderly = script(`process.on('SIGTERM', () => { console.log('stopped'); process.exit(7); });
  console.log('started'); ${forever}`);

runtimeSuite('processes', (options) => new ProcessRuntime(options), {
  orderly,
  stubborn: script(`process.on('SIGTERM', () => console.log('ignored')); console.log('started'); ${forever}`),
  writer: shell('i=0; while [ $i -lt 20000 ]; do i=$((i+1)); echo "line $i"; done; exit 3'),
  teller: shell('printf "%s\\n" "$@" "$GREETING" "$PORT" "$PORT_ADMIN" "$ORION_REPLICA_ID"'),
  leaver: shell('setsid sleep 1000 & exit 0'),
  missing: script('', { command: ['no-such-program'] }),
});

test('the script of a start that has met a full disk goes with its replica', async () => {
  const rig = new RuntimeRig((options) => new ProcessRuntime(options), orderly);
  const runFile = rig.options.runFileOf(rig.assigned.assignmentId);
  const runtime = rig.runtime();
  symlinkSync('/dev/full', scriptFileOf(runFile));
  expect((await rig.start(runtime)).started.kind).toBe('failed');
  runtime.remove(rig.assigned);
  expect(readdirSync(dirname(runFile))).toEqual([]);
});

test('logs of a process that ended are waited for while its relay still has to write them', async () => {
  const rig = new RuntimeRig((options) => new ProcessRuntime(options), orderly);
  const { assigned, options } = rig;
  const runFile = options.runFileOf(assigned.assignmentId);
  const runtime = rig.runtime();
  const pid = handleOf((await rig.start(runtime)).started).pid;
  await rig.hasWritten('started\n');
  const relay = readRun(runFile)?.relay?.pid;
  const writer = Number(readFileSync(`/proc/${relay}/task/${relay}/children`, 'utf8').trim());
  process.kill(writer, 'SIGSTOP');
  onTestFinished(() => void (isPidAlive(writer) && process.kill(writer, 'SIGCONT')));
  process.kill(pid, 'SIGTERM');
  await until('its end is recorded', () => readRun(runFile)?.end !== undefined);
  const flushed = runtime.flushLogs(assigned, 180_000).then(() => 'flushed');
  expect(await Promise.race([flushed, nextTurn('waits')])).toBe('waits');
  process.kill(writer, 'SIGCONT');
  await flushed;
  expect(rig.logs).toBe('started\nstopped\n');
});

test('the relay is in the run file before the process, so that the output of the shortest program is waited for', async () => {
  const orderOfStart = async (): Promise<string> => {
    const rig = new RuntimeRig((options) => new ProcessRuntime(options), shell('echo last words'));
    const runtime = rig.runtime();
    const { exited } = await rig.start(runtime);
    await exited;
    await runtime.flushLogs(rig.assigned, 180_000);
    expect(rig.logs).toBe('last words\n');
    const run = readFileSync(rig.options.runFileOf(rig.assigned.assignmentId), 'utf8');
    return String(run.match(/^(keeper|relay|process|exited)/gm));
  };
  const orders = await Promise.all(Array.from({ length: 40 }, orderOfStart));
  expect(new Set(orders)).toEqual(new Set(['keeper,relay,process,exited']));
});
