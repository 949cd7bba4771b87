// The system operations that the installer needs. Tests replace them to record what would be done.

import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { OrionError } from '../../lib/errors.ts';

export interface System {
  /** Before each path outside the data: empty on a real machine. */
  readonly root: string;
  readonly isRoot: boolean;
  /** It runs, and so starts services. */
  readonly hasSystemd: boolean;
  /** Runs a program, and answers what it prints. Throws INTERNAL with what it says when it fails. */
  run(command: string, ...args: readonly string[]): string;
  /** Runs `line` with `sudo` in this terminal, and answers its exit code. Throws FORBIDDEN where there is no `sudo`. */
  asRoot(line: readonly string[]): number;
}

export const thisSystem: System = {
  root: '',
  isRoot: process.getuid?.() === 0,
  hasSystemd: existsSync('/run/systemd/system'), // as sd_booted(3) has it
  run: (command, ...args) => {
    const { status, stdout, stderr, error } = spawnSync(command, args, { encoding: 'utf8' });
    if (status === 0) return stdout;
    const why = error?.message ?? (stderr.trim() || `exit code ${status}`);
    throw new OrionError('INTERNAL', `\`${[command, ...args].join(' ')}\` failed: ${why}`);
  },
  asRoot: (line) => {
    const { status, error } = spawnSync('sudo', line, { stdio: 'inherit' });
    if (error === undefined) return status ?? 1;
    throw new OrionError('FORBIDDEN', `there is no sudo here: run this as root: ${line.join(' ')}`);
  },
};
