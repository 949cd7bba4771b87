import { mkdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { Interpreters } from '../../agent/runtimes/interpreters.ts';
import { script, temporaryDirectory } from './rig.ts';

/** A program that tells this version, and counts how often it was asked. */
function install(file: string, version: string): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, `#!/bin/sh\necho asked >> "$0.asked"\necho "v${version}"\n`, { mode: 0o755 });
}

test('versions are found on the PATH and where version managers keep them, also those installed later', async () => {
  const home = realpathSync(temporaryDirectory());
  const directory = join(home, 'bin');
  install(join(directory, 'node22'), '22.4.0');
  install(join(home, '.nvm/versions/node/v22.11.0/bin/node'), 'never asked');
  install(join(home, '.asdf/shims/node'), '21.0.0');
  const environment = { PATH: `${directory}:${join(home, '.asdf/shims')}` };
  const found = new Interpreters({ linksDirectory: join(home, 'programs'), environment, home });
  await found.search();
  expect(found.choose('node')?.program).toBe(process.execPath);
  expect(found.choose('node', '22')?.version).toBe('22.11.0');
  expect(found.choose('node', '22.4')?.program).toBe(join(directory, 'node22'));
  expect(found.choose('node', '21')).toBeUndefined(); // A shim runs another one in each folder.
  expect(found.choose('node', '2')).toBeUndefined();
  install(join(home, '.local/share/fnm/node-versions/v23.1.0/installation/bin/node'), 'never asked');
  await found.search();
  expect(found.choose('node', '23')?.version).toBe('23.1.0');
  expect(found.versions.filter(({ name }) => name === 'node').slice(0, 4)).toEqual(
    [process.versions.node, '23.1.0', '22.11.0', '22.4.0'].map((version) => ({ name: 'node', version })),
  );
  const asked = join(directory, 'node22.asked');
  expect(readFileSync(asked, 'utf8')).toBe('asked\n'); // Only once.
  rmSync(join(directory, 'node22'));
  await found.search();
  expect(found.choose('node', '22.4')).toBeUndefined();
});

test('programs of a workload find its version by name', async () => {
  const home = realpathSync(temporaryDirectory());
  install(join(home, 'bin/node22'), '22.4.0');
  install(join(home, '.nvm/versions/node/v23.0.1/bin/node'), 'never asked');
  const linksDirectory = join(home, 'programs');
  const found = new Interpreters({ linksDirectory, environment: { PATH: join(home, 'bin') }, home });
  await found.search();
  const workload = { ...script(''), runtime: 'node' as const };
  expect(found.directoryFor(workload)).toBeUndefined();
  expect(found.directoryFor({ ...workload, runtimeVersion: '23' })).toBe(
    join(home, '.nvm/versions/node/v23.0.1/bin'),
  );
  const directory = found.directoryFor({ ...workload, runtimeVersion: '22' });
  expect(found.directoryFor({ ...workload, runtimeVersion: '22' })).toBe(directory);
  expect(realpathSync(join(directory ?? '', 'node'))).toBe(join(home, 'bin/node22'));
});
