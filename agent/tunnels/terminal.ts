// Like program.ts, with a terminal. A separate process (terminal-main.ts) holds it through a native package. Terminals are
// unavailable where that package has no binary, such as on Alpine.

import { fork, type ChildProcess } from 'node:child_process';
import { OrionError } from '../../src/lib/errors.ts';
import { helperPath } from '../../src/platform/helper-programs.ts';
import type { ProgramOptions } from '../runtimes/process/program.ts';
import type { AttachOptions, Attached } from '../runtimes/runtime.ts';
import { shellOf } from './program.ts';
import type { FromTerminal, ToTerminal } from './terminal-main.ts';

/** Throws INVALID on a node without terminals. */
export async function attachTerminal(
  { argv, cwd, environment }: ProgramOptions,
  { columns, rows, term }: NonNullable<AttachOptions['terminal']>,
): Promise<Attached> {
  const child = fork(helperPath('terminal'), {
    stdio: ['pipe', 'pipe', 'ignore', 'ipc'],
    env: { ...process.env, MALLOC_ARENA_MAX: '1' },
    execArgv: ['--max-semi-space-size=1', '--max-old-space-size=32'],
    detached: true, // A Ctrl-C in the terminal of the agent is not meant for it.
  });
  const { stdin: input, stdout: output } = child;
  if (input === null || output === null) throw new Error('a terminal has pipes');
  input.on('error', () => {}); // The process has exited.
  const send = (message: ToTerminal): void => void (child.connected && child.send(message, () => {}));
  const ended = endOf(child);
  const started = new Promise<FromTerminal>((resolve) => child.once('message', resolve));
  const program = { argv: ['/bin/sh', ...shellOf(argv)], cwd, environment: { ...environment, TERM: term } };
  send({ kind: 'start', ...program, columns, rows });
  const first = await Promise.race([started, ended]);
  if ('failure' in first || ('kind' in first && first.kind === 'failed')) {
    child.kill('SIGKILL');
    const reason = 'failure' in first ? first.failure : first.reason;
    const why = `This node cannot allocate a terminal: omit -t, or install @lydell/node-pty there.\n${reason}`;
    throw new OrionError('INVALID', why);
  }
  return {
    input,
    output,
    resize: (size) => send({ kind: 'resize', ...size }),
    signal: (name) => send({ kind: 'signal', name }),
    close: () => child.kill('SIGKILL'),
    ended,
  };
}

function endOf(child: ChildProcess): Attached['ended'] {
  return new Promise((resolve) => {
    child.on('message', (message: FromTerminal) => {
      if (message.kind === 'ended') resolve({ code: message.code });
    });
    child.once('error', (error) => resolve({ failure: error.message }));
    child.once('exit', () => resolve({ failure: 'the terminal was closed' }));
  });
}
