// The system operations that the installer needs. Tests replace them to record what would be done.

import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { OrionError } from '../../lib/errors.ts';
import { bulkTool, tryRunSync } from '../../platform/process/run.ts';

export interface System {
  /** Prefix of every path outside the data directory; empty on a real machine. */
  readonly root: string;
  readonly isRoot: boolean;
  /** Whether systemd is running. */
  readonly hasSystemd: boolean;
  /** Runs a program and returns its output. Throws INTERNAL with its error output if it fails. */
  run(command: string, ...args: readonly string[]): string;
  /**
   * Runs `line` with `sudo` in this terminal and returns its exit code. Throws FORBIDDEN if `sudo` is
   * missing.
   */
  asRoot(line: readonly string[]): number;
}

export const thisSystem: System = {
  root: '',
  isRoot: process.getuid?.() === 0,
  hasSystemd: existsSync('/run/systemd/system'), // as in sd_booted(3)
  run: (...command) => {
    const { stdout, error } = tryRunSync(command, bulkTool); // The installer also copies and removes data.
    if (error === undefined) return stdout;
    throw new OrionError('INTERNAL', `\`${command.join(' ')}\` failed: ${error.reason}`);
  },
  asRoot: (line) => {
    const { status, error } = spawnSync('sudo', line, { stdio: 'inherit' });
    if (error === undefined) return status ?? 1;
    throw new OrionError('FORBIDDEN', `there is no sudo here: run this as root: ${line.join(' ')}`);
  },
};
