// An installed machine of release 0.2.0, with a secure cluster and every kind of data, opens in this build (released/make-installed.ts).

import { readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { agentArguments, peerArguments, readMachine } from '../../src/cli/install/machine.ts';
import type { OrionClient } from '../../src/client/index.ts';
import { present } from '../../src/lib/assert.ts';
import { supportedLevel } from '../../src/model/level.ts';
import { restoreBackup } from '../../src/server/offline/restore.ts';
import { currentBuild } from '../released/build.ts';
import { home, takeHome, unpack } from '../released/home.ts';
import { accessTo, clientFor, Machine } from '../released/installed.ts';
import {
  applySample,
  askRoute,
  orionOf,
  callWebhook,
  contentsOf,
  publishedPort,
  untilReplicas,
  webResponse,
} from '../released/sample.ts';
import { stateIn } from '../released/state-in.ts';
import { canRunAs, daemon } from './other-users.ts';
import { freePorts } from './ports.ts';
import { Program } from './program.ts';
import { until } from './until.ts';

const machine = new Machine({ root: home.directory, id: home.peerId, address: home.address });
const { directory } = machine;
let leave: () => Promise<void>;
let expected: { readonly contents: Record<string, unknown>; readonly last: object };

beforeAll(async () => {
  leave = await takeHome();
  unpack('installed/0.2.0');
  expected = JSON.parse(readFileSync(home.path('expected.json'), 'utf8')) as typeof expected;
});
afterAll(() => leave());

function run(id: 'peer' | 'agent', more: readonly string[] = []): Program {
  const box = present(readMachine(directory), 'it is an installed machine');
  const args = [...(id === 'peer' ? peerArguments : agentArguments)(box, directory), ...more];
  const program = new Program({ id, args, dataDir: join(directory, id), logFile: home.path(`${id}.out`) });
  program.start();
  onTestFinished(() => program.kill(id === 'peer' ? 'SIGTERM' : 'SIGUSR2'));
  return program;
}

/** Resolves once the peer is at the level of this build, and has all that the release stored. */
async function expectContents(): Promise<OrionClient> {
  const client = clientFor(accessTo(home.directory, [machine]));
  await until('the level has risen', async () => (await client.cluster()).level?.active === supportedLevel);
  expect(await contentsOf(client)).toMatchObject(expected.contents);
  return client;
}

test('the state is read whole, and its log leads to the same hash', async () => {
  expect(await stateIn('pi-1/peer')).toEqual(expected.last);
  expect(await stateIn('pi-1/peer', { fromLog: true })).toEqual(expected.last);
});

test('peer and agent continue with their data, and the manifest is unchanged', async () => {
  run('peer');
  const client = await expectContents();
  const [http, https, dns] = await freePorts(3);
  // As on an installed machine, the proxy then gets its keys from the agent, and sends it the access log.
  const proxyAs = canRunAs(daemon) ? ['--proxy-as', `${daemon}`] : [];
  run('agent', ['--http-port', `${http}`, '--https-port', `${https}`, '--dns-port', `${dns}`, ...proxyAs]);
  const published = `http://127.0.0.1:${publishedPort}`;
  await until('the service responds', async () => (await (await fetch(published)).text()) === webResponse);
  await untilReplicas(client, 5);
  const route = { port: https, rejectUnauthorized: false }; // The stored certificate may have expired.
  await until('the route responds', async () => (await askRoute('shop.lan', route)) === webResponse);
  await until('the access log has the request', async () =>
    (await orionOf(currentBuild, home.directory, 'logs', 'web', '--access')).includes('shop.lan'),
  );
  expect(await applySample(currentBuild, home.directory)).toMatch(/^(\S+ unchanged\n){13}$/);
  expect(await callWebhook(accessTo(home.directory, [machine]))).toBe(201);
});

test('the backup and the recovery key become a cluster with the same data', async () => {
  const dataDir = join(directory, 'peer');
  renameSync(dataDir, home.path('lost'));
  await restoreBackup({
    backupFile: home.path('home.backup'),
    keyFile: home.path('recovery.key'),
    configFile: join(directory, 'cluster.toml'),
    id: machine.id,
    dataDir,
  });
  run('peer');
  await expectContents();
});
