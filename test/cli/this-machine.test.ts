import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { peersOfThisMachine } from '../../src/cli/connection/find-peers.ts';
import { variablesFile, writeMachine } from '../../src/cli/install/machine.ts';
import { tempDirectory } from '../storage/temp-directory.ts';

test('a user without a context on an installed machine gets the line that logs in', async () => {
  const root = await tempDirectory();
  expect(peersOfThisMachine({}, root)).toBeUndefined();
  const units = join(root, 'etc/systemd/system');
  mkdirSync(units, { recursive: true });
  writeFileSync(join(units, 'orion-agent.service'), `[Service]\nEnvironmentFile=${variablesFile(root)}\n`);
  const machine = { name: 'pi-1', cluster: 'home', peers: ['https://10.0.0.1:6060'] };
  writeMachine({ ...machine, role: 'founder' }, undefined, root);
  expect(() => peersOfThisMachine({}, root)).toThrow('not logged in to cluster home: run `orion login`');
  expect(() => peersOfThisMachine({ SUDO_USER: 'ann' }, root)).toThrow('omit sudo');
  expect(peersOfThisMachine({ ORION_TOKEN: 'token' }, root)).toEqual(machine.peers);
  writeMachine({ ...machine, role: 'agent' }, undefined, root);
  expect(() => peersOfThisMachine({}, root)).toThrow('run `orion login https://10.0.0.1:6060`');
});
