// Directories that are nested more deeply than a tree keeps open, or than one path can name.

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { expect, test } from 'vitest';
import { newRig } from '../../copier/rig.ts';

const listing = (cwd: string): string[] =>
  execFileSync('find', ['-type', 'f', '-printf', '%d %f %s\n'], { cwd, encoding: 'utf8' })
    .split('\n')
    .toSorted();

test.each([false, true])('2,500 levels are copied, changed and removed; tracked: %s', async (isTracked) => {
  const rig = newRig(undefined, { isTracked });
  const volume = rig.volume('deep', { [`${'d/'.repeat(100)}later`]: 'text' });
  const holder = await rig.holder();
  const run = (...command: [string, ...string[]]): unknown =>
    execFileSync(command[0], command.slice(1), { cwd: volume.data });
  const openFiles = fs.readdirSync('/proc/self/fd').length;
  const copy = async (): Promise<string[]> => {
    await rig.push([volume], [holder], {
      onProgress: () => expect(fs.readdirSync('/proc/self/fd').length).toBeLessThan(openFiles + 1_500),
    });
    return listing(holder.dataOf(volume));
  };
  run('mkdir', '-p', 'd/'.repeat(2_500));
  expect(await copy()).toEqual(['', '101 later 4']);
  run('find', '-type', 'd', '-empty', '-execdir', 'sh', '-c', 'echo rows > d/leaf', ';');
  expect(await copy()).toEqual(['', '101 later 4', '2501 leaf 5']);
  run('rm', '-r', 'd');
  expect(await copy()).toEqual(['']);
});
