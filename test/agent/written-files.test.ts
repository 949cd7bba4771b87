// The files that a process writes next to its source follow it from version to version.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { sourceLimits } from '../../agent/sources/limits.ts';
import { placed } from '../../agent/sources/versions.ts';
import type { Workload } from '../../src/model/objects.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { until } from '../e2e/until.ts';
import { ArchivePeer } from './archive-peer.ts';
import { agentFor, assigned, gateway, impatient, script, temporaryDirectory } from './rig.ts';

type Files = Readonly<Record<string, string>>;

async function rig() {
  const [leader, peer] = await Promise.all([gateway(), ArchivePeer.open()]);
  const dataDir = temporaryDirectory();
  const startAgent = () => agentFor(leader, { dataDir, peers: [leader.url, peer.url], timing: impatient });
  let revision = 0;
  const version = async (files: Files, fields: Partial<Workload> = {}): Promise<Assigned> => {
    revision += 1;
    const source = await peer.take({ version: String(revision), ...files });
    const workload = script('', { command: ['sleep', '1000'], path: '/', level: 6, source, ...fields });
    return { ...assigned(`r${revision}`, workload), revision };
  };
  const pathOf = (replica: Assigned, path = ''): string => join(placed(dataDir, replica).workload.path, path);
  return {
    leader,
    dataDir,
    agent: await startAgent(),
    startAgent,
    version,
    pathOf,
    again: (replica: Assigned): Assigned => ({ ...replica, assignmentId: `r${++revision}`, revision }),
    run: async (...replicas: Assigned[]): Promise<void> => {
      leader.desire(...replicas);
      for (const { assignmentId } of replicas) await leader.status(assignmentId, { state: 'running' });
    },
    write: (replica: Assigned, files: Files): void => {
      for (const [path, text] of Object.entries(files)) {
        fs.mkdirSync(dirname(pathOf(replica, path)), { recursive: true });
        fs.writeFileSync(pathOf(replica, path), text);
      }
    },
    filesOf: (replica: Assigned): Files =>
      Object.fromEntries(
        fs
          .readdirSync(pathOf(replica), { recursive: true, encoding: 'utf8' })
          .filter((path) => path !== 'version' && fs.statSync(pathOf(replica, path)).isFile())
          .map((path) => [path, fs.readFileSync(pathOf(replica, path), 'utf8')]),
      ),
  };
}

test('written files move to the next version and back, but those of the old source, its build and its settings do not', async () => {
  const { version, again, run, write, filesOf, pathOf } = await rig();
  const build = (text: string): string => `printf ${text} | tee made.js schema.db > ${text}.out`;
  const one = await version(
    { 'removed.js': '', 'changed.json': 'seed', 'seed.db': 'seed' },
    { build: build('one'), files: [{ setting: 'mode', path: 'mode.txt', data: 'fast' }] },
  );
  await run(one);
  const data = {
    'a.db': 'rows',
    'a.db-wal': 'more',
    'up/1/a.jpg': 'cat',
    'changed.json': 'own',
    'schema.db': 'own',
  };
  const overruled = {
    'seed.db': 'rows',
    'seed.db-wal': 'more',
    'made.js': 'patched',
    'node_modules/a': '',
    'dist/a.js': '',
  };
  write(one, { ...data, ...overruled });

  const two = await version({ 'seed.db': 'new' }, { build: build('two') });
  await run(two);
  expect(filesOf(two)).toEqual({ ...data, 'seed.db': 'new', 'made.js': 'two', 'two.out': 'two' });

  for (const path of ['a.db-wal', 'up/1/a.jpg']) fs.rmSync(pathOf(two, path));
  write(two, { 'up/b.jpg': 'dog' });
  await run(again(one));
  expect(filesOf(one)).toMatchObject({
    ...overruled,
    'a.db': 'rows',
    'changed.json': 'own',
    'up/b.jpg': 'dog',
  });
  expect(Object.keys(filesOf(one)).filter((path) => /a\.db-wal|a\.jpg|two/.test(path))).toEqual([]);
});

test('a new version waits for the old one if that has data, and says so to the leader', async () => {
  const { leader, version, run, write, filesOf } = await rig();
  const [one, two] = [await version({}), await version({})];
  await run(one);
  write(one, { 'orders.json': 'first' });
  leader.desire(one, two);
  for (const id of ['r1', 'r2'])
    await until(`${id} reports the data`, () =>
      leader.statuses.some(({ assignmentId, data }) => assignmentId === id && data?.written),
    );
  expect(leader.statuses.filter(({ assignmentId, pid }) => assignmentId === 'r2' && pid)).toEqual([]);
  write(one, { 'later.json': 'second' });
  await run(two);
  expect(filesOf(two)).toEqual({ 'orders.json': 'first', 'later.json': 'second' });
});

test('a log causes no wait, and a file that the old version writes meanwhile follows when it has ended', async () => {
  const { leader, version, run, write, filesOf } = await rig();
  const [one, two] = [await version({}), await version({})];
  await run(one);
  write(one, { 'app.log': 'started' });
  await run(one, two);
  expect((await leader.status('r2', { state: 'running' })).data).toBeUndefined();
  write(one, { 'late.jpg': 'cat' });
  await run(two);
  await until('the file has followed', () => 'late.jpg' in filesOf(two));
  expect(filesOf(two)).toEqual({ 'app.log': 'started', 'late.jpg': 'cat' });
});

test('another member of its app with the same source keeps the files, and a service outside it never sees them', async () => {
  const { version, again, run, write, filesOf } = await rig();
  const [one, two] = [await version({}, { app: 'shop' }), await version({}, { app: 'shop' })];
  const other = { ...again(one), service: 'other' };
  const stranger = { ...again(two), service: 'stranger', workload: { ...two.workload, app: 'staging' } };
  await run(one, other);
  write(one, { 'a.db': 'rows' });
  await run(two, other, stranger);
  expect([two, other, stranger].map(filesOf)).toEqual([{ 'a.db': 'rows' }, { 'a.db': 'rows' }, {}]);
});

test('the files of a version that the previous release has unpacked follow, too', async () => {
  const { agent, startAgent, dataDir, version, run, write, filesOf } = await rig();
  const one = await version({ 'removed.js': '' });
  await run(one);
  write(one, { 'a.db': 'rows' });
  await agent.stop();
  const sources = join(dataDir, 'sources');
  for (const name of fs.readdirSync(sources))
    if (/\.(?:listing|users)$/.test(name)) fs.rmSync(join(sources, name));
  await startAgent();
  const two = await version({});
  await run(two);
  expect(filesOf(two)).toEqual({ 'a.db': 'rows' });
});

test('data outlasts the removal of unused versions, and the loss of its record', async () => {
  const { leader, version, again, run, write, filesOf, pathOf } = await rig();
  const one = await version({});
  await run(one);
  write(one, { 'a.db': 'rows' });
  leader.desire();
  await leader.status('r1', { reason: 'STOPPED' });
  const others = await Promise.all(Array.from({ length: sourceLimits.keptMax + 1 }, () => version({})));
  await run(...others.map((other) => Object.assign(other, { service: other.assignmentId })));
  leader.desire();
  for (const { assignmentId } of others) await leader.status(assignmentId, { reason: 'STOPPED' });
  await run({ ...(await version({})), service: 'last' });
  await until('a version is removed', () => others.some((other) => !fs.existsSync(pathOf(other))));

  fs.rmSync(pathOf(one).replace(/\/$/, '.json'));
  await run(again(one));
  expect(filesOf(one)).toEqual({ 'a.db': 'rows' });
});
