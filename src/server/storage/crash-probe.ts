// The crash probe: reads a state in a separate process, to find out whether reading it crashes the process.
// LevelDB trusts lengths in its own files, and aborts if a damaged length asks for more memory than there is.
// Earlier processes that died while reading the state are no proof: a power cut, a kill or a slow start look
// the same.

import { fork } from 'node:child_process';
import { helperPath } from '../../platform/helper-programs.ts';

/** Signals that a process causes itself. Neither users nor the kernel's out-of-memory killer send them. */
const ownEnds = new Set<unknown>(['SIGABRT', 'SIGSEGV', 'SIGBUS', 'SIGILL', 'SIGFPE', 'SIGTRAP']);

/** Whether reading the state at `path` crashes a process. No process may have that state open. */
export async function crashesReader(path: string): Promise<boolean> {
  const program = helperPath('crashProbe');
  const child = fork(program, [path], { stdio: ['ignore', 'ignore', 'ignore', 'ipc'] });
  return new Promise((resolve) => {
    child.once('exit', (_code, signal) => resolve(ownEnds.has(signal)));
    child.once('error', () => resolve(false)); // it never ran
  });
}
