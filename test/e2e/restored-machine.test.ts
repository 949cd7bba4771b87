// `orion cluster init --foreground`: a new cluster, and `--restore` with a backup of the first release, and then with one of this build.

import { randomInt } from 'node:crypto';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { stopAgent } from '../../agent/stopping.ts';
import { newRecoveryKey } from '../../src/platform/pki/recovery-key.ts';
import { currentBuild } from '../released/build.ts';
import { unpack } from '../released/home.ts';
import { invitationIn, Machine, orionOf } from '../released/installed.ts';
import { tempDirectory } from '../storage/temp-directory.ts';
import { Program } from './program.ts';
import { until } from './until.ts';

let root: string;
const orion = (...args: string[]): Promise<string> => orionOf(currentBuild, root, ...args);
const clusterOf = (directory: string): string =>
  (JSON.parse(readFileSync(join(directory, 'agent/desired.json'), 'utf8')) as { clusterId: string })
    .clusterId;
const stopServices = (directory: string): Promise<unknown> =>
  stopAgent(join(directory, 'agent'), { services: true });

beforeEach(async () => {
  root = await tempDirectory();
  unpack('0.1.0', root);
});

/** Starts an agent-only machine. */
function startWorker(invitation: string): Program {
  const dataDir = join(root, 'worker');
  const args = ['cluster', 'join', invitation, '--foreground', '--id', 'worker', '--data-dir', dataDir];
  const program = new Program({ id: 'worker', args, dataDir, logFile: `${dataDir}.out` });
  onTestFinished(() => stopServices(dataDir).then(() => program.kill('SIGTERM')));
  program.start();
  return program;
}

test('an insecure backup becomes a secure cluster, whose own backup needs the key and takes back a surviving agent', async () => {
  const machine = new Machine({
    root,
    id: 'first',
    address: `127.85.${randomInt(256)}.${randomInt(1, 255)}:16060`,
  });
  const stop = (): Promise<void> => stopServices(machine.directory).then(() => machine.stop());
  onTestFinished(stop);
  const restore = (...words: string[]): Promise<string> =>
    machine.start(currentBuild, ['init', '--restore', ...words]);
  const [key = ''] = /\w{7}(-\w{7}){7}/.exec(await restore(join(root, 'home.backup'))) ?? [];
  const worker = startWorker(await orion('cluster', 'invite', '--agent'));
  const former = await until('the worker follows the cluster', () => clusterOf(worker.dataDir));
  const settings = await orion('get', 'settings', '-o', 'name');
  expect(settings).toContain('setting/');
  const [backup, keyFile] = [join(root, 'secure.backup'), join(root, 'key.txt')];
  await orion('backup', backup);
  await worker.kill('SIGTERM');
  await stop();

  const asTyped = Buffer.from(`\ufeff${key.toLowerCase().replaceAll('-', '\r\n')}`, 'utf16le');
  writeFileSync(keyFile, asTyped);
  await expect(restore(backup, '--key', keyFile)).rejects.toThrow('overwrites nothing');
  for (const lost of [machine.directory, join(root, '.config')]) rmSync(lost, { recursive: true });
  writeFileSync(`${keyFile}.wrong`, newRecoveryKey().text);
  await expect(restore(backup, '--key', `${keyFile}.wrong`)).rejects.toThrow('another cluster');
  await expect(restore(keyFile, '--key', keyFile)).rejects.toThrow('backup cannot be used');
  expect(existsSync(machine.directory)).toBe(false);

  expect(await restore(backup, '--key', keyFile)).toMatch(/Missing: .*worker/);
  expect(await orion('get', 'settings', '-o', 'name')).toBe(settings);
  const restored = await until('its agent follows the cluster', () => clusterOf(machine.directory));
  expect(restored).not.toBe(former);
  await machine.stop();
  startWorker(invitationIn(await restore(backup, '--key', keyFile)));
  await until('the worker follows the restored cluster', () => clusterOf(worker.dataDir) === restored);
});

test('a new cluster prints its recovery key and one next step', async () => {
  const host = `127.85.${randomInt(256)}.${randomInt(1, 255)}`;
  const machine = new Machine({ root, id: 'pi-1', address: `${host}:16060` });
  onTestFinished(() => stopServices(machine.directory).then(() => machine.stop()));
  const output = await machine.start(currentBuild, ['init']);
  const stable = output
    .replace(host, 'ADDRESS')
    .replace(/\w{7}(-\w{7}){7}/, 'KEY')
    .replace(invitationIn(output), 'TOKEN');
  expect(stable).toMatchInlineSnapshot(`
    "starting cluster home on this machine, pi-1 (ADDRESS)
    Cluster home runs. Its recovery key restores it from a backup if all machines are lost. Keep it on paper:
      KEY

    To add a machine, run this on it within 15 minutes:
      orion cluster join TOKEN
    Ctrl-C stops the peer and the agent on this machine; services continue. The same command starts them again.
    "
  `);
});
