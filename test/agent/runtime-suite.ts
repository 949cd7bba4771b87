// What every runtime of the agent does (agent/runtimes/runtime.ts).

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { Records } from '../../agent/replicas/records.ts';
import { newReplica, processOf } from '../../agent/replicas/replica.ts';
import type { BesideEnd, Handle, Runtime, RuntimeOptions, Started } from '../../agent/runtimes/runtime.ts';
import { present } from '../../src/lib/assert.ts';
import type { Workload } from '../../src/model/objects.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { until } from '../e2e/until.ts';
import { builtFile } from '../lib/built.ts';
import { assigned as assign, isPidAlive, temporaryDirectory } from './rig.ts';
import { runtimeOptions } from './runtime-options.ts';

/** Workloads of the runtime under test that behave as the suite needs it. */
export interface Programs {
  /** Writes `started` and runs; at SIGTERM it writes `stopped` and ends with code 7. */
  readonly orderly: Workload;
  /** Writes `started` and runs; at SIGTERM it writes `ignored` and goes on. Absent: programs cannot handle signals. */
  readonly stubborn?: Workload;
  /** Writes `line 1` to `line 20000`, and ends with code 3. */
  readonly writer: Workload;
  /** Writes its arguments, and the variables GREETING, PORT, PORT_ADMIN and ORION_REPLICA_ID, a line each, and ends. */
  readonly teller: Workload;
  /** Ends with code 0 and leaves something running. Absent: programs cannot start others. */
  readonly leaver?: Workload;
  /** Names `no-such-program`, which is not there. */
  readonly missing: Workload;
}

/** Bounds only a hang, in milliseconds. */
const flushMs = 180_000;

/** Answers a new instance, as each start of an agent has one. */
type Make = (options: RuntimeOptions) => Runtime;

/** An agent's directory with one assignment. */
export class RuntimeRig {
  readonly directory = temporaryDirectory();
  readonly options = runtimeOptions(this.directory);
  readonly assigned: Assigned;
  readonly #make: Make;

  constructor(make: Make, workload: Workload) {
    this.#make = make;
    for (const folder of ['replicas', 'logs']) mkdirSync(join(this.directory, folder));
    // Processes are found by the id of their assignment: tests that run side by side need their own.
    this.assigned = assign(this.directory.replaceAll('/', '-'), workload);
  }

  /** As a new agent has it. */
  runtime(): Runtime {
    return this.#make(this.options);
  }

  /** Starts it; `exited` resolves with the handle that the runtime names at the end. */
  async start(
    runtime: Runtime,
    ports: Readonly<Record<string, number>> = {},
  ): Promise<{ readonly started: Started; readonly exited: Promise<Handle> }> {
    const { assigned } = this;
    runtime.prepare(assigned);
    let onExit: (handle: Handle) => void = () => {};
    const exited = new Promise<Handle>((resolve) => (onExit = resolve));
    const started = await runtime.start({ assigned, ports, onExit });
    this.#endWithTest(started);
    return { started, exited };
  }

  /**
   * Starts it from another process, kills that one with SIGKILL once the program has written `text`, and answers what the replica's record
   * says then.
   */
  async startAndKill(text = ''): Promise<Handle> {
    const { directory, assigned } = this;
    const program = builtFile(join(import.meta.dirname, 'runtime-process.ts'));
    const child = spawn(process.execPath, [program, directory, JSON.stringify(assigned)], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const gone = once(child, 'exit');
    const [line] = await Promise.race([once(createInterface(child.stdout), 'line'), gone]);
    if (text !== '') await this.hasWritten(text);
    child.kill('SIGKILL');
    await gone;
    const started = JSON.parse(String(line)) as Started;
    this.#endWithTest(started);
    const startedAt = new Date().toISOString();
    const phase = { kind: 'running', process: handleOf(started), startedAt } as const;
    const records = new Records(directory, () => {});
    records.save({ format: 1, replica: { ...newReplica(assigned), phase }, ports: {} });
    const [record] = records.load();
    return present(record && processOf(record.replica.phase), 'the record can be read').process;
  }

  /** The program ends with the test, also if the instance under test cannot find it again. */
  #endWithTest(started: Started): void {
    if (started.kind === 'failed') return;
    onTestFinished(() => this.end(this.runtime(), started.handle));
  }

  async end(runtime: Runtime, handle: Handle): Promise<void> {
    runtime.signal(this.assigned, handle, 'SIGKILL');
    await this.isGone(runtime, handle);
  }

  async isGone(runtime: Runtime, handle: Handle): Promise<void> {
    await until('nothing is left', () => runtime.isGone(this.assigned, handle));
    await runtime.flushLogs(this.assigned, flushMs);
  }

  get logs(): string {
    return readFileSync(this.options.logFileOf(this.assigned.assignmentId), 'utf8');
  }

  async hasWritten(text: string): Promise<void> {
    await until(`it wrote ${text}`, () => this.logs.includes(text));
  }
}

export function runtimeSuite(name: string, make: Make, programs: Programs): void {
  const { stubborn, leaver } = programs;
  const handlesSignals = stubborn !== undefined;
  const lastLine = handlesSignals ? 'stopped\n' : '';

  test(`${name}: a start runs the program once, and is found by its assignment alone`, async () => {
    const rig = new RuntimeRig(make, programs.orderly);
    const { assigned } = rig;
    const runtime = rig.runtime();
    expect(await runtime.isInstalled()).toBe(true);
    runtime.prepare(assigned);
    expect(await runtime.find(assigned, undefined)).toEqual({ kind: 'neverStarted' });
    const { started, exited } = await rig.start(runtime);
    const handle = handleOf(started);
    expect(runtime.isAlive(handle)).toBe(true);
    expect(await rig.runtime().find(assigned, undefined)).toEqual({ kind: 'alive', handle });
    await rig.hasWritten('started');
    expect(runtime.signal(assigned, handle, 'SIGTERM')).toBe(true);
    expect(await exited).toEqual(handle);
    await rig.isGone(runtime, handle);
    expect(runtime.signal(assigned, handle, 'SIGKILL')).toBe(false);
    expect(rig.logs).toBe(`started\n${lastLine}`);
  });

  test(`${name}: the program gets its arguments, variables and ports`, async () => {
    const ports = { http: 20_001, admin: 20_002 };
    const rig = new RuntimeRig(make, {
      ...programs.teller,
      args: ['a  b', "'$HOME'"],
      env: { GREETING: 'grüße "c"' },
      ports: Object.keys(ports).map((port) => ({ name: port })),
    });
    const runtime = rig.runtime();
    const { exited } = await rig.start(runtime, ports);
    await exited;
    await runtime.flushLogs(rig.assigned, flushMs);
    expect(rig.logs).toBe(`a  b\n'$HOME'\ngrüße "c"\n20001\n20002\nweb-0\n`);
  });

  test(`${name}: logs are complete and in order, and the exit code is known`, async () => {
    const rig = new RuntimeRig(make, programs.writer);
    const runtime = rig.runtime();
    const { started, exited } = await rig.start(runtime);
    expect(await exited).toEqual(handleOf(started));
    await runtime.flushLogs(rig.assigned, flushMs);
    expect(rig.logs.split('\n')).toEqual([...Array.from({ length: 20_000 }, (_, i) => `line ${i + 1}`), '']);
    expect(runtime.endOf(rig.assigned)).toEqual({ kind: 'exited', code: 3, signal: undefined });
  });

  test(`${name}: a program beside it has its environment, and may be ended`, async () => {
    const ports = { http: 20_001 };
    const rig = new RuntimeRig(make, {
      ...programs.orderly,
      env: { GREETING: 'hello' },
      ports: [{ name: 'http' }],
    });
    const { assigned } = rig;
    const runtime = rig.runtime();
    await rig.start(runtime, ports);
    const run = (source: string): Promise<BesideEnd> =>
      new Promise((resolve) => {
        runtime.runBeside({ assigned, ports, argv: ['/bin/sh', '-c', source] }, resolve);
      });
    expect(await run('echo $GREETING $PORT $ORION_REPLICA_ID; exit 3')).toEqual({
      hasSucceeded: false,
      words: 'exited with code 3',
      output: 'hello 20001 web-0',
    });
    expect(await run('true')).toMatchObject({ hasSucceeded: true });
    const source = `sleep 1000; echo ${rig.directory}`;
    const end = runtime.runBeside({ assigned, ports, argv: ['/bin/sh', '-c', source] }, () =>
      expect.fail('it was ended'),
    );
    await until('it runs', () => isInArguments(source));
    end();
    await until('it is gone', () => !isInArguments(source));
  });

  test(`${name}: a program beside it can be connected to streams, and files copied`, async () => {
    const rig = new RuntimeRig(make, { ...programs.orderly, env: { GREETING: 'hello' } });
    const { assigned, directory } = rig;
    const runtime = rig.runtime();
    await rig.start(runtime);
    const argv = ['/bin/sh', '-c', 'cat; echo "$GREETING" >&2; exit 3'];
    const program = await runtime.attach({ assigned, ports: {}, argv });
    program.input.end('data');
    const errorOutput = present(program.errorOutput, 'it has no terminal');
    expect(await Promise.all([text(program.output), text(errorOutput), program.ended])).toEqual([
      'data',
      'hello\n',
      { code: 3 },
    ]);
    const folder = join(directory, 'files');
    for (const one of ['from', 'to']) mkdirSync(join(folder, one), { recursive: true });
    writeFileSync(join(folder, 'from/a'), 'content');
    await runtime.writePath(
      assigned,
      join(folder, 'to'),
      await runtime.readPath(assigned, join(folder, 'from')),
    );
    expect(readFileSync(join(folder, 'to/from/a'), 'utf8')).toBe('content');
    expect(await runtime.isFolder(assigned, join(folder, 'to/from'))).toBe(true);
    expect(await runtime.isFolder(assigned, join(folder, 'to/from/a'))).toBe(false);
  });

  test(`${name}: a program can run beside a workload again and again, also after one run was ended`, async () => {
    const env = { GREETING: 'hello' };
    const rig = new RuntimeRig(make, { ...programs.orderly, env, ports: [{ name: 'http' }] });
    const { assigned } = rig;
    const runtime = rig.runtime();
    await rig.start(runtime, { http: 20_001 });
    const file = join(rig.directory, 'runs');
    const next = join(rig.directory, 'next');
    writeFileSync(next, 'cat');
    const source = `echo "$GREETING $PORT $1 $$" >> ${file}; . ${next}`;
    const argv = ['/bin/sh', '-c', source, 'sh', `it's "$HOME"`];
    const repeated = runtime.repeatBeside({ assigned, ports: { http: 20_001 }, argv });
    onTestFinished(() => repeated.end());
    const run = (): Promise<BesideEnd> => new Promise((resolve) => repeated.run(resolve));
    expect(await run()).toMatchObject({ hasSucceeded: true });
    writeFileSync(next, 'exit 3');
    expect(await run()).toEqual({ hasSucceeded: false, words: 'exited with code 3', output: '' });
    writeFileSync(next, 'sleep 1000');
    repeated.run(() => expect.fail('it was ended'));
    const lines = (): string[] => readFileSync(file, 'utf8').trimEnd().split('\n');
    await until('it runs', () => lines().length === 3);
    repeated.end();
    await until('it is gone', () => !isInArguments(source));
    writeFileSync(next, 'true');
    expect(await run()).toMatchObject({ hasSucceeded: true });
    expect(lines().map((line) => line.replace(/ \d+$/, ''))).toEqual(
      Array.from({ length: 4 }, () => `hello 20001 it's "$HOME"`),
    );
  });

  test(`${name}: after its agent was killed, a new instance finds it by its record, and stops it`, async () => {
    const rig = new RuntimeRig(make, programs.orderly);
    const { assigned } = rig;
    const handle = await rig.startAndKill();
    const runtime = rig.runtime();
    expect(await runtime.find(assigned, handle)).toEqual({ kind: 'alive', handle });
    expect(runtime.endOf(assigned)).toBeUndefined();
    await rig.hasWritten('started');
    runtime.signal(assigned, handle, 'SIGTERM');
    await rig.isGone(runtime, handle);
    expect(runtime.isAlive(handle)).toBe(false);
    expect(rig.logs).toBe(`started\n${lastLine}`);
  });

  test(`${name}: the exit code of a program that ends while no agent lives is known to the next one`, async () => {
    const rig = new RuntimeRig(make, programs.orderly);
    const { assigned } = rig;
    const handle = await rig.startAndKill('started');
    process.kill(handle.pid, 'SIGTERM');
    await until('it has ended', () => !isPidAlive(handle.pid));
    const runtime = rig.runtime();
    expect(await runtime.find(assigned, handle)).toEqual({ kind: 'ended', handle });
    expect(await runtime.find(assigned, undefined)).toEqual({ kind: 'ended', handle });
    await rig.isGone(runtime, handle);
    const end = handlesSignals ? { code: 7, signal: undefined } : { code: 143, signal: 'SIGTERM' };
    expect(runtime.endOf(assigned)).toEqual({ kind: 'exited', ...end });
  });

  test.skipIf(stubborn === undefined)(
    `${name}: a program may ignore the signal to stop, but not the one to kill`,
    async () => {
      const rig = new RuntimeRig(make, present(stubborn, 'it is not skipped'));
      const { assigned } = rig;
      const runtime = rig.runtime();
      const { started, exited } = await rig.start(runtime);
      const handle = handleOf(started);
      await rig.hasWritten('started');
      runtime.signal(assigned, handle, 'SIGTERM');
      await rig.hasWritten('ignored');
      expect(runtime.isGone(assigned, handle)).toBe(false);
      expect(runtime.isAlive(handle)).toBe(true);
      runtime.signal(assigned, handle, 'SIGKILL');
      await exited;
      await rig.isGone(runtime, handle);
      expect(runtime.endOf(assigned)).toEqual({ kind: 'exited', code: 137, signal: 'SIGKILL' });
    },
  );

  test(`${name}: a missing program is a failure that names it`, async () => {
    const rig = new RuntimeRig(make, programs.missing);
    const runtime = rig.runtime();
    const { started, exited } = await rig.start(runtime);
    if (started.kind === 'started') await exited;
    const failure = started.kind === 'failed' ? started : runtime.endOf(rig.assigned);
    expect(failure).toEqual({
      kind: started.kind === 'failed' ? 'failed' : 'notExecuted',
      message: expect.stringContaining('no-such-program'),
    });
  });

  test.skipIf(leaver === undefined)(
    `${name}: of a replica that is removed only its logs are left`,
    async () => {
      const rig = new RuntimeRig(make, present(leaver, 'it is not skipped'));
      const { assigned, directory } = rig;
      const runtime = rig.runtime();
      const { started, exited } = await rig.start(runtime);
      const handle = handleOf(started);
      await exited;
      expect(runtime.isAlive(handle)).toBe(false);
      expect(runtime.isGone(assigned, handle)).toBe(false);
      await rig.end(runtime, handle);
      runtime.remove(assigned);
      expect(readdirSync(join(directory, 'replicas'))).toEqual([]);
      expect(readdirSync(join(directory, 'logs'))).toEqual([`${assigned.assignmentId}.log`]);
    },
  );
}

/** Of a process of this machine: one in a container has another pid for itself. */
function isInArguments(text: string): boolean {
  return readdirSync('/proc').some((pid) => {
    try {
      return /^\d+$/.test(pid) && readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(text);
    } catch {
      return false; // It has ended.
    }
  });
}

export function handleOf(started: Started): Handle {
  if (started.kind === 'failed') throw new Error(started.message);
  return started.handle;
}
