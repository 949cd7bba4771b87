import { readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { CredentialFile } from '../../src/platform/pki/credentials.ts';
import { tempDirectory } from '../storage/temp-directory.ts';
import { testCluster } from './test-cluster.ts';

const credentials = await (await testCluster()).credentialsOf({ role: 'peer', name: 'pi-1' });

test('credentials outlive the process, readable by their owner alone, and listeners hear of a change', async () => {
  const directory = await tempDirectory();
  const file = new CredentialFile(directory);
  expect(file.current).toBeUndefined();
  let changes = 0;
  const stop = file.onChange(() => (changes += 1));
  file.replace(credentials);
  stop();
  const next = { ...credentials, isConverting: true } as const;
  file.replace(next);
  expect(changes).toBe(1);
  expect(new CredentialFile(directory).current).toEqual(next);
  const [name = '', ...more] = readdirSync(directory);
  expect(more).toEqual([]);
  expect(statSync(join(directory, name)).mode & 0o777).toBe(0o600);
});

test('a damaged file is named with its remedy, and never taken for an open cluster', async () => {
  const directory = await tempDirectory();
  for (const text of ['', '{', 'null', '{}', JSON.stringify(credentials).replace('BEGIN PRIVATE', '')]) {
    writeFileSync(join(directory, 'credentials.json'), text);
    expect(() => new CredentialFile(directory)).toThrow(/credentials\.json is damaged: .*orion cluster join/);
  }
});
