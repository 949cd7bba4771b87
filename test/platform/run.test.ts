import { ChildProcess } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { quickTool, run, runSync, streamOutput, tryRun, tryRunSync } from '../../src/platform/process/run.ts';

const shell = (script: string): readonly string[] => ['/bin/sh', '-c', script];
const soon = { timeoutMs: 300 };

const badPrograms = [
  ['is missing', ['orion-no-such-program'], {}, 'missing', 'spawn(Sync)? orion-no-such-program ENOENT'],
  ['is not executable', ['/dev/null'], {}, 'unstartable', 'EACCES'],
  ['fails', shell('echo why >&2; exit 3'), {}, 'exited', '^why$'],
  ['fails silently', shell('exit 3'), {}, 'exited', 'exited with status 3'],
  ['is silent for ever', ['sleep', '600'], soon, 'timedOut', 'sleep did not end within 0.3 s'],
  ['ignores SIGTERM', shell('trap "" TERM; exec sleep 600'), soon, 'timedOut', 'did not end'],
  [
    'exits with 0 on SIGTERM',
    shell('trap "exit 0" TERM; while :; do sleep 0.1; done'),
    soon,
    'timedOut',
    'did not end',
  ],
  ['closes its output and stays', shell('exec sleep 600 >&- 2>&-'), soon, 'timedOut', 'did not end'],
  ['writes for ever', ['yes'], {}, 'overflowed', 'yes wrote more than 1048576 bytes'],
  ['writes one byte too many', ['printf', '12345'], { outputBytesMax: 4 }, 'overflowed', 'more than 4 bytes'],
  ['is killed by a signal', shell('echo half; kill -KILL $$'), {}, 'killed', 'was ended by SIGKILL'],
  ['closes its input and fails', shell('exec <&-; exit 1'), { input: 'x'.repeat(4e6) }, 'exited', 'status 1'],
] as const;

describe.each([
  ['tryRun', tryRun],
  ['tryRunSync', tryRunSync],
] as const)('%s', (_name, attempt) => {
  test.each(badPrograms)('reports a program that %s', async (_case, command, options, kind, reason) => {
    const { error } = await attempt(command, { ...quickTool, ...options });
    expect(error).toMatchObject({ kind, reason: expect.stringMatching(reason) });
  });

  test('a program may succeed without reading its input', async () => {
    const outcome = await attempt(shell('exec <&-; echo done'), { ...quickTool, input: 'x'.repeat(4e6) });
    expect(outcome).toEqual({ stdout: 'done\n', stderr: '', error: undefined });
  });

  test('a program gets exactly its environment, directory, input and descriptors', async () => {
    const file = openSync(import.meta.filename, 'r');
    onTestFinished(() => closeSync(file));
    const { stdout } = await attempt(shell('echo "$A $HOME $PWD"; /bin/cat; read -r a b <&3; echo "$a"'), {
      ...quickTool,
      env: { A: 'a' },
      cwd: '/',
      input: 'ü\n',
      descriptors: [file],
    });
    expect(stdout).toBe('a  /\nü\nimport\n');
  });
});

function killAfterTest(pid: number): void {
  onTestFinished(() => void process.kill(pid, 'SIGKILL'));
}

const isAlive = (pid: number): boolean => tryRunSync(shell(`kill -0 ${pid}`), quickTool).error === undefined;

test('run and runSync throw the command and its error output', async () => {
  const command = shell('echo why >&2; exit 3');
  const message = 'Command failed: /bin/sh -c echo why >&2; exit 3\nwhy\n';
  await expect(run(command, quickTool)).rejects.toMatchObject({ message, status: 3 });
  expect(() => runSync(command, quickTool)).toThrow(message);
});

test('an argument that the system refuses is a failure to start', async () => {
  expect((await tryRun(['echo', '\0'], quickTool)).error?.kind).toBe('unstartable');
});

test('a child that holds the output does not keep a run from succeeding', async () => {
  const output = await run(shell('sleep 600 & echo $!'), quickTool);
  killAfterTest(Number.parseInt(output, 10));
  expect(output).toMatch(/^\d+\n$/);
});

test('a child that holds the output ends a synchronous run at its deadline', () => {
  const { stdout, error } = tryRunSync(shell('sleep 600 & echo $!'), { ...quickTool, timeoutMs: 2_000 });
  killAfterTest(Number.parseInt(stdout, 10));
  expect(error?.kind).toBe('timedOut');
});

test('a process that survives SIGKILL is abandoned', async () => {
  const kill = vi.spyOn(ChildProcess.prototype, 'kill').mockReturnValue(true);
  onTestFinished(() => kill.mockRestore());
  const { error } = await tryRun(['sleep', '600'], { ...quickTool, ...soon, graceMs: 10 });
  const [child] = kill.mock.contexts;
  if (child instanceof ChildProcess && child.pid !== undefined) killAfterTest(child.pid);
  expect(kill.mock.calls).toEqual([['SIGTERM'], ['SIGKILL']]);
  expect(error?.kind).toBe('timedOut');
});

test('a signal stops the program, and its reason is thrown', async () => {
  const [reason, cancel] = [new Error('enough'), new AbortController()];
  const output = streamOutput(shell('trap "" TERM; echo $$; exec sleep 600'), { signal: cancel.signal });
  const pid = Number(String((await output.next()).value));
  cancel.abort(reason);
  await expect(output.next()).rejects.toBe(reason);
  expect(isAlive(pid)).toBe(false);
  await expect(tryRun(['true'], { ...quickTool, signal: cancel.signal })).rejects.toBe(reason);
});

test('a program that has finished while the event loop was stalled has not timed out', async () => {
  const output = run(shell('read -r _; echo done'), { ...quickTool, ...soon, input: '\n' });
  await new Promise(setImmediate);
  runSync(['sleep', '2'], quickTool);
  expect(await output).toBe('done\n');
});

test('a long error output keeps its beginning and its end', async () => {
  const { stderr } = await tryRun(shell('{ echo first; yes | head -c 1000000; echo last; } >&2'), quickTool);
  expect(stderr).toMatch(/^first\n[y\n]+last\n$/);
  expect(stderr.length).toBeLessThanOrEqual(65_536);
});

test('a result pipe is separate from what the program prints', async () => {
  const options = { ...quickTool, outputBytesMax: 10, hasResultPipe: true };
  expect(await run(shell('yes | head -c 100000; echo result >&3'), options)).toBe('result\n');
});

test('a slow consumer gets all the output of a program that has long exited', async () => {
  let bytes = 0;
  for await (const chunk of streamOutput(shell('echo; sleep 0.1; head -c 150000 /dev/zero'), quickTool)) {
    if (bytes === 0) await sleep(2_500);
    bytes += chunk.length;
  }
  expect(bytes).toBe(150_001);
});

test('a stream fails after the output of a program that fails', async () => {
  const options = { ...quickTool, input: 'a', inputStream: Readable.from(['b', 'c']) };
  const chunks: Buffer[] = [];
  const read = async (): Promise<void> => {
    for await (const chunk of streamOutput(shell('cat; exit 2'), options)) chunks.push(chunk);
  };
  await expect(read()).rejects.toMatchObject({ kind: 'exited', status: 2 });
  expect(chunks.join('')).toBe('abc');
});

test('a consumer that leaves early stops the program', async () => {
  const output = streamOutput(shell('echo $$; exec sleep 600'), quickTool);
  const pid = Number(String((await output.next()).value));
  await output.return('');
  expect(isAlive(pid)).toBe(false);
});
