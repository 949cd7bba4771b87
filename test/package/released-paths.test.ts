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

/** Of 0.3.0 and 0.4.0. They include those of 0.2.0 that never moved. */
const helpersOfReleases = [
  'agent/builds/build-main.js',
  'agent/git/remote-main.js',
  'agent/network/data-path/probe-main.js',
  'agent/runtimes/containers/secret-call-main.js',
  'agent/runtimes/process/lag-recorder.cjs',
  'agent/runtimes/process/sent-recorder.cjs',
  'agent/runtimes/static/host-main.js',
  'agent/runtimes/static/main.js',
  'agent/runtimes/typescript/loader.js',
  'agent/runtimes/wasm/http/main.js',
  'agent/runtimes/wasm/http/shim-extension.js',
  'agent/runtimes/wasm/http/transpiler-main.js',
  'agent/runtimes/wasm/http/worker-main.js',
  'agent/runtimes/wasm/main.js',
  'agent/secrets/masker-main.js',
  'agent/secrets/opener-main.js',
  'agent/tunnels/terminal-main.js',
  'agent/updates/registry-main.js',
  'agent/upgrades/switch-main.js',
  'agent/users/user-files-main.js',
  'agent/volume-backups/probe-main.js',
  'agent/volume-backups/restic-main.js',
  'agent/volumes/devices/tunnel-main.js',
  'agent/volumes/files/main.js',
  'agent/volumes/replication/main.js',
  'src/cli/deploy/plan-main.js',
  'src/features/certificates/ordering-main.js',
  'src/features/plugins/notify/main.js',
  'src/platform/pki/issuing-main.js',
  'src/platform/resolver/lookup-main.js',
  'src/project/plan-main.js',
  'src/proxy/courier-main.js',
  'src/proxy/main.js',
  'src/server/api/body-worker.js',
  'src/server/storage/crash-probe-main.js',
];

test('each helper of a release is still at its path, or that path leads to it', () => {
  expect([...Object.values(helperPrograms), ...Object.keys(releasedPaths)]).toEqual(
    expect.arrayContaining(helpersOfReleases),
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
