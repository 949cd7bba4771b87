// A peer, agent or replica of an earlier release outlives an upgrade in place, and starts helpers by the paths that it knows.

import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { builtPath, helperPath, helperPrograms, releasedPaths } from '../../src/platform/helper-programs.ts';

test('every helper program is built', () => {
  expect(Object.values(helperPrograms).filter((path) => !existsSync(builtPath(path)))).toEqual([]);
});

test('the helpers of 0.2.0 that never moved are still at their paths', () => {
  expect(Object.values(helperPrograms)).toEqual(
    expect.arrayContaining([
      'agent/secrets/opener-main.js',
      'agent/tunnels/terminal-main.js',
      'src/proxy/main.js',
    ]),
  );
});

test.each(Object.entries(releasedPaths))('%s leads to the helper %s', (path, name) => {
  const text = readFileSync(builtPath(path), 'utf8');
  if (path.endsWith('.cjs')) expect(text).toBe(readFileSync(helperPath(name), 'utf8'));
  else
    expect(resolve(dirname(builtPath(path)), /from '(\..*)'/.exec(text)?.[1] ?? '')).toBe(helperPath(name));
});

test('the released path of the loader runs TypeScript', () => {
  const directory = mkdtempSync(join(tmpdir(), 'orion-loader-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'main.mts'), 'const sum: number = 1 + 2; console.log(String(sum));');
  const loader = pathToFileURL(builtPath('agent/typescript/loader.js')).href;
  const { stdout } = spawnSync(process.execPath, ['--import', loader, join(directory, 'main.mts')]);
  expect(String(stdout)).toBe('3\n');
});

test('the released path of the body worker exports its task', async () => {
  const worker = await import(pathToFileURL(builtPath('src/api/body-worker.js')).href);
  expect(worker.default).toBeTypeOf('function');
});
