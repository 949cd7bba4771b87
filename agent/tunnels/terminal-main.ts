// The process that holds one terminal of `orion exec -t` (terminal.ts). It reads keys from standard input, and writes the
// terminal's output to standard output. It exits with the agent, which closes the terminal and hangs up the program.
//
// It is a separate process because the package leaks the terminal into later child processes, and replicas would keep it open.

import { createRequire } from 'node:module';
import { ReadStream } from 'node:tty';
import { messageOf } from '../../src/lib/errors.ts';
import { sleep } from '../../src/lib/until.ts';
import { trySignal } from '../../src/platform/process/signals.ts';
import type { TerminalSize } from '../../src/protocol/agent/tunnel.ts';
import { agentLimits } from '../limits.ts';
import type { ProgramOptions } from '../runtimes/process/program.ts';

export type ToTerminal =
  | ({ readonly kind: 'start' } & ProgramOptions & TerminalSize)
  | ({ readonly kind: 'resize' } & TerminalSize)
  | { readonly kind: 'signal'; readonly name: NodeJS.Signals };

export type FromTerminal =
  | { readonly kind: 'started' }
  | { readonly kind: 'failed'; readonly reason: string }
  | { readonly kind: 'ended'; readonly code: number };

/** The package's native API. Its public one drops output that a slow reader has not consumed 200 ms after the exit. */
interface Native {
  fork(
    file: string,
    args: readonly string[],
    environment: readonly string[],
    cwd: string,
    columns: number,
    rows: number,
    uid: number,
    gid: number,
    isUtf8: boolean,
    helper: string,
    onExit: (code: number, signal: number) => void,
  ): { readonly fd: number; readonly pid: number };
  resize(fd: number, columns: number, rows: number): void;
}

const require = createRequire(import.meta.url);
let resize: (size: TerminalSize) => void = () => {};
let signal: (name: NodeJS.Signals) => void = () => {};

function loadNative(): Native {
  const { requireBinary } = require('@lydell/node-pty/requireBinary.js') as {
    requireBinary: (file: string) => Native;
  };
  return requireBinary('pty.node');
}

/** Only macOS needs it. */
const helperOf = (): string =>
  process.platform === 'darwin'
    ? require.resolve(`@lydell/node-pty-darwin-${process.arch}/spawn-helper`)
    : '';

function start({
  argv: [file = '', ...args],
  cwd,
  environment,
  columns,
  rows,
}: ProgramOptions & TerminalSize): void {
  const native = loadNative();
  const variables = Object.entries(environment).map(([name, value]) => `${name}=${value}`);
  const onExit = (code: number, number: number): void => void end(number === 0 ? code : 128 + number);
  const { fd, pid } = native.fork(
    file,
    args,
    variables,
    cwd,
    columns,
    rows,
    -1,
    -1,
    false,
    helperOf(),
    onExit,
  );
  const terminal = new ReadStream(fd);
  let readMs = performance.now();
  const closed = new Promise<void>((resolve) => terminal.once('close', resolve));
  terminal.on('error', () => {}); // EIO: nothing has it open any more. `close` follows.
  terminal.on('data', () => (readMs = performance.now()));
  terminal.pipe(process.stdout, { end: false });
  process.stdin.pipe(terminal, { end: false });
  resize = (size) => {
    if (!terminal.destroyed) native.resize(fd, size.columns, size.rows);
  };
  signal = (name) => trySignal(-pid, name);
  const end = async (code: number): Promise<void> => {
    signal = () => {};
    // Its processes in the background may have the terminal open for ever.
    while (!terminal.destroyed && performance.now() - readMs < agentLimits.tunnelRestMs) {
      await Promise.race([closed, sleep(agentLimits.tunnelRestMs)]);
    }
    process.send?.({ kind: 'ended', code } satisfies FromTerminal, () => process.exit());
  };
}

for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(name, () => undefined);
process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'));
process.stdout.on('error', () => {}); // The reader has disconnected.
process.on('message', (message: ToTerminal) => {
  if (message.kind === 'resize') return resize(message);
  if (message.kind === 'signal') return signal(message.name);
  let response: FromTerminal = { kind: 'started' };
  try {
    start(message);
  } catch (error) {
    response = { kind: 'failed', reason: messageOf(error) };
  }
  process.send?.(response);
  return undefined;
});
