// What a release stores, kept for the tests of all later ones (released.test.ts): run when a release is made.
//   npm run released:add -- VERSION
// Runs a small cluster of the release, and writes test/released/VERSION.tar.br. make-installed.ts then adds its installed machines.

import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import type { OrionClient } from '../../src/client/index.ts';
import { assert } from '../../src/lib/assert.ts';
import { collectionOf, objectKinds } from '../../src/model/kinds.ts';
import { killHard, pidsWritingBelow } from '../e2e/leftovers.ts';
import type { Program } from '../e2e/program.ts';
import { until } from '../e2e/until.ts';
import { headerIn } from '../upgrade/states.ts';
import { type Build, buildOf, isRelease, releasedCommits } from './build.ts';
import { type Expected, type Held, home, pack, takeHome } from './home.ts';
import { stateIn } from './state-in.ts';

const web = `import http from 'node:http';
console.log('grüße aus', process.env.TOWN);
http.createServer((request, response) => response.end(process.env.GREETING)).listen(Number(process.env.PORT), '127.0.0.1');
`;

const path = home.path('services');
const fast = { labels: { disk: 'fast' } };
const command = { path, runtime: 'command', placement: fast };
const script = { path, runtime: 'node', entry: 'web.mjs' };
const services = [
  {
    ...script,
    name: 'web',
    replicas: 3,
    ports: [{ name: 'http' }],
    env: { GREETING: '${settings.greeting}!', TOWN: 'Zürich 世界' },
    files: [{ setting: 'app-conf', path: 'app.conf' }],
    labels: { tier: 'front', 'example.org/team': 'a_b' },
    placement: fast,
  },
  { ...script, name: 'resting', replicas: 0 },
  { ...command, name: 'once', command: ['true'], restart: 'never' },
  { ...script, name: 'crashing', entry: 'crash.mjs', placement: fast },
  { ...command, name: 'missing', command: ['/no/such/program', 'ß'] },
  { ...script, name: 'homeless', placement: { labels: { disk: 'none' } } },
  { ...script, name: 'lost', ports: [{ name: 'http' }], placement: { labels: { disk: 'slow' } } },
];

const manifest = (name: string, all: readonly object[]): string =>
  JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name }, spec: { services: all } });

async function held(client: OrionClient, at: string): Promise<Held> {
  const lists = objectKinds.map(async (kind) => {
    const collection = collectionOf(kind);
    return [collection, (await client.listAll(collection, { at })).items] as const;
  });
  const objects = Object.fromEntries(await Promise.all(lists)) as unknown as Held['objects'];
  const revisions: Record<string, readonly object[]> = {};
  for (const { name } of services) revisions[name] = (await client.revisions(name)).items;
  const { items } = await client.audit({ limit: 500 });
  return { at, objects, revisions, operations: items.filter(({ index }) => index <= Number(at)) };
}

/** What users ask of a cluster, so that the log holds each command and the state each kind of row. */
async function use(client: OrionClient): Promise<void> {
  await client.putSetting('greeting', 'guten Tag');
  await client.putSetting('app-conf', 'name = "Käse"\n');
  const other = services.map((service) => Object.assign({ args: ['--other'] }, service));
  for (const all of [services, other]) await client.apply(manifest('shop', all), { format: 'json' });
  await client.undo('web');
  await client.restart('web');
  await client.scale('web', 2);
  await client.apply(manifest('shop', services), { format: 'json' });
  await client.apply(manifest('passing', [{ ...script, name: 'passing' }]), { format: 'json' });
  await client.delete('services', 'passing');
  await client.putSetting('greeting', 'hello', { idempotencyKey: 'deploy-17' });
  await client.putSetting('passing', 'soon gone');
  await client.delete('settings', 'passing');
  const refused = await client.putSetting('greeting', 'never', { ifNoneMatch: true }).catch(() => undefined);
  if (refused !== undefined) throw new Error('a precondition was not heard');
}

/** Waits until assignments of these services are in these states. */
async function untilStates(client: OrionClient, states: Readonly<Record<string, string>>): Promise<void> {
  await until('all assignments are as they should be', async () => {
    const { items } = await client.listAll('assignments');
    const found = items.map(({ spec, status }) => `${spec.service} ${status.state}`);
    if (Object.entries(states).every(([service, state]) => found.includes(`${service} ${state}`)))
      return true;
    throw new Error(found.join(', '));
  });
}

async function startPeer(peer: Program): Promise<void> {
  peer.start();
  await until('the peer is ready', async () => (await fetch(`${home.api}/readyz`)).ok);
}

/** Ends an agent and what it runs at once. */
async function cutPower(agent: Program): Promise<void> {
  await agent.kill('SIGKILL');
  for (const pid of pidsWritingBelow(agent.dataDir)) killHard(pid);
}

async function make(version: string, build: Build): Promise<void> {
  const { OrionClient } = await build.client();
  const client = new OrionClient({ peers: [home.api] });
  mkdirSync(path);
  writeFileSync(join(path, 'web.mjs'), web);
  writeFileSync(join(path, 'crash.mjs'), 'process.exit(3);\n');
  writeFileSync(home.configFile, home.config);
  writeFileSync(home.path('orion.json'), manifest('shop', services));
  const peer = home.peer();
  const agents = [home.agent('node-1', 'fast'), home.agent('node-2', 'slow'), home.agent('node-3', 'old')];
  const [kept, lost, deleted] = agents as [Program, Program, Program];
  for (const program of [peer, ...agents]) program.mainFile = build.mainFile;

  await startPeer(peer);
  for (const agent of agents) agent.start();
  await use(client);
  await untilStates(client, { web: 'running', lost: 'running', once: 'exited', missing: 'failed' });
  for (const agent of [lost, deleted]) await cutPower(agent);
  await untilStates(client, { lost: 'lost' });
  await until('a node that is down can be deleted', () =>
    client.delete('nodes', deleted.id).then(() => true),
  );

  let last = '';
  for (let i = 0; i < 10; i += 1) {
    last = (await client.putSetting(`last-${i}`, `${i}`)).metadata.resourceVersion;
  }
  await peer.kill('SIGKILL');
  cpSync(peer.dataDir, home.path('killed'), { recursive: true });
  assert((await stateIn('killed')).index < Number(last), 'the last writes are in the log alone');
  await startPeer(peer);
  const killed = await held(client, last);
  await untilStates(client, { web: 'running' });

  // Nothing may change the state after the backup: the agent reports failing services, and a stopping leader writes repeated events.
  await kept.kill('SIGKILL');
  await peer.kill('SIGTERM');
  await startPeer(peer);
  await client.putSetting('final', 'the log ends with a write');
  const backup = await buffer(client.backup());
  writeFileSync(home.path('home.backup'), backup);
  const { index } = await headerIn(Readable.from([backup]));
  const stopped = await held(client, String(index));
  const { changes } = await client.apply(manifest('shop', services), { format: 'json', dryRun: true });
  assert(
    changes.every(({ action }) => action === 'unchanged'),
    'the services are as orion.json has them',
  );
  await peer.kill('SIGTERM');
  const expected: Expected = { stopped, last: await stateIn('peer'), killed };
  writeFileSync(home.path('expected.json'), JSON.stringify(expected));
  process.stdout.write(`test/released holds ${version} now: ${Math.ceil(pack(version) / 1_024)} KiB\n`);
}

const release = process.argv[2] ?? '';
assert(isRelease(release), 'the argument is a released version');
const released = await buildOf(releasedCommits[release]);
const leave = await takeHome();
try {
  await make(release, released);
} finally {
  await leave();
}
await import('./make-installed.ts');
