// Runs one side of a transfer in a process of its own, and kills it at chosen steps.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { expect } from 'vitest';
import { projectRoot } from '../e2e/program.ts';
import { freshSeed } from '../seed.ts';
import type { Side } from './copier-main.ts';
import type { FileSystem } from './disks.ts';

export interface Ended {
  /** Its calls that changed the disk. */
  readonly steps: number;
  readonly isKilled: boolean;
  readonly error: string;
}

const stride = Number(process.env['CRASH_STRIDE'] ?? 20);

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

/** Runs `attempt` once to count its steps, and then with kills, also at the start and close to the end. */
export async function crashAtSteps(
  type: FileSystem,
  attempt: (killAt?: number) => Promise<Ended>,
): Promise<void> {
  const { steps, error } = await attempt();
  expect(error).toBe('');
  // A pool repeats each sync on its three branches. A short push still gets several crashes.
  const every = Math.min(type === 'mergerfs' && stride > 1 ? 3 * stride : stride, Math.ceil(steps / 6));
  let kills = 0;
  for (let at = 0; at < steps; at++) {
    const isChosen = at === 0 || at === steps - 4 || at === steps - 1 || (at + freshSeed) % every === 0;
    if (isChosen && (await attempt(at)).isKilled) kills++;
  }
  expect(kills).toBeGreaterThan(1);
}
