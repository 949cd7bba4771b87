// Real FUSE file systems that a test can stop.

import { execFileSync, spawn, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { ownMountPoints } from '../../agent/mounts/mount-points.ts';
import { temporaryDirectory } from '../agent/rig.ts';
import { until } from '../e2e/until.ts';

/** Returns a function that signals the server. */
export async function mountShare(
  point: string,
  branch = temporaryDirectory(),
): Promise<(signal: NodeJS.Signals) => void> {
  fs.mkdirSync(point, { recursive: true });
  const options = 'use_ino,minfreespace=1M,cache.attr=0,cache.entry=0';
  const server = spawn('mergerfs', ['-f', '-o', options, branch, point], { stdio: 'ignore' });
  onTestFinished(() => {
    server.kill('SIGKILL');
    spawnSync('umount', ['--no-canonicalize', '--lazy', point]);
  });
  await until('the share is mounted', () => ownMountPoints().has(point));
  return (signal) => void server.kill(signal);
}

/** Covers a file of a branch with one on a stopped share. So its own server takes a request for it, and then waits. Returns what ends that. */
export async function blockFile(file: string): Promise<() => void> {
  const [point, branch] = [fs.realpathSync(temporaryDirectory()), temporaryDirectory()];
  fs.copyFileSync(file, join(branch, 'file'));
  const signal = await mountShare(point, branch);
  execFileSync('mount', ['--bind', join(point, 'file'), file]);
  signal('SIGSTOP');
  const release = (): void => {
    signal('SIGCONT');
    spawnSync('umount', ['--no-canonicalize', '--lazy', file]);
  };
  onTestFinished(release);
  return release;
}
