// Runs one side of a push in a process of its own.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { projectRoot } from '../e2e/program.ts';
import type { Side } from './copier-main.ts';

export interface Ended {
  /** Its calls that changed the disk. */
  readonly steps: number;
  readonly isKilled: boolean;
  readonly error: string;
}

const main = join(projectRoot, 'dist/test/copier/copier-main.js');

export function startSide(side: Side): { readonly stream: Duplex; readonly ended: Promise<Ended> } {
  const child = spawn(process.execPath, [main, JSON.stringify(side)], {
    stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
  });
  let [output, error] = ['', ''];
  child.stdout?.on('data', (text: Buffer) => (output += String(text)));
  child.stderr?.on('data', (text: Buffer) => (error += String(text)));
  const ended = once(child, 'close').then(() => ({
    steps: output.split('\n').length - 1,
    isKilled: child.signalCode === 'SIGKILL',
    error,
  }));
  return { stream: child.stdio[3] as Duplex, ended };
}
