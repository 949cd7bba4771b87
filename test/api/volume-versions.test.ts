// The versions in a history, the restores that must refuse theirs, and those of data that has survived a restore of the cluster.

import { expect, test } from 'vitest';
import { groupIn } from '../../src/features/volumes/control/groups.ts';
import { ordersByNode } from '../../src/features/volumes/control/orders.ts';
import { describeGroup } from '../../src/features/volumes/versions/describe.ts';
import { SurvivingVersions } from '../../src/features/volumes/versions/survivors.ts';
import { present } from '../../src/lib/assert.ts';
import type { Volume } from '../../src/model/objects.ts';
import type { AppHistory } from '../../src/model/volumes/history-schema.ts';
import { parseRecord, recordTextOf, summarizeMember, versionIdOf } from '../../src/model/volumes/versions.ts';
import type { Repository } from '../../src/protocol/agent/backup-orders.ts';
import type { Agents } from '../../src/server/dispatcher/agents.ts';
import { rowsOf } from '../../src/server/state/rows.ts';
import { versionText } from '../../src/views/explain/history-text.ts';
import type { Members } from '../control/app-world.ts';
import { CopyWorld, mounting } from '../control/copy-world.ts';
import { drained } from '../control/world.ts';
import { secure } from '../state/roles.ts';
import { followerOf } from './volume-follower.ts';

const restoreApp = 'post /api/apps/{name}/volumes/restore';
const path = { name: 'shop' };

const inVersion = (services: Members, version: number): Members =>
  Object.fromEntries(
    Object.entries(services).map(([name, fields]) => [name, { ...fields, image: `${name}:${version}` }]),
  );

function recordOf(world: CopyWorld): string {
  const { state } = world.lab;
  const { members } = describeGroup(groupIn(state, world.row('data')), rowsOf(state));
  return present(recordTextOf(members.map(({ member }) => member)), 'it has a record');
}

const agentsWith = (text: string): Pick<Agents, 'call' | 'isConnected'> => ({
  call: (async () => ({ text })) as Agents['call'],
  isConnected: () => true,
});

/** Version 2 runs. The newer backup of each volume is of version 1, and the older one of an earlier release. */
async function updated(services: Members) {
  const world = await CopyWorld.with({ services: inVersion(services, 1) });
  const text = recordOf(world);
  world.applyApp({ services: inVersion(services, 2) });
  await world.pass(5);
  const known = { version: versionIdOf(text), summary: parseRecord(text)?.members.map(summarizeMember) };
  const list = async ({ metadata: { uid } }: Volume) => {
    const common = { uid, target: 'nas', reader: 'n1', isSuccessor: false };
    return [
      { ...common, ...known, snapshot: '22222222', time: '2001-01-02T00:00:00.000Z' },
      { ...common, snapshot: '11111111', time: '2001-01-01T00:00:00.000Z' },
    ];
  };
  const backups = { list, repositoryFor: () => ({}) as Repository };
  return { world, ask: await followerOf(world, { backups, agents: agentsWith(text) }) };
}

const changesIn = (world: CopyWorld): readonly string[] | undefined =>
  world.row('data').status.operation?.version?.changes.map(({ name }) => name);

test('the history shows the versions, and an unknown one is restored only without it', async () => {
  const { world, ask } = await updated({ db: mounting('data') });
  const { moments } = await ask<AppHistory>('get /api/apps/{name}/volumes/history', '200', { path });
  const backups = moments
    .flatMap(({ entries }) => Object.values(entries))
    .filter(({ kind }) => kind === 'backup');
  expect(backups.map(versionText)).toEqual(['differs: db:1', 'version unknown']);
  await ask(restoreApp, '409 CONFLICT', { path, body: { at: '11111111', withVersion: true } });
  await ask(restoreApp, '202', { path, body: { withVersion: true } });
  expect(changesIn(world)).toEqual(['db']);
});

test.each([
  [restoreApp, path],
  ['post /api/volumes/{name}/restore', { name: 'data' }],
])('%s needs a choice of the version, and notes the services that keep theirs', async (route, subject) => {
  const { world, ask } = await updated({ db: mounting('data') });
  await ask(route, '409 CHOICE_REQUIRED', { path: subject, body: {} });
  await ask(route, '422 INVALID', { path: subject, body: { keepVersion: true, withVersion: true } });
  await ask(route, '202', { path: subject, body: { keepVersion: true } });
  expect(world.row('data').status.operation?.otherVersion).toMatchObject({
    entry: '22222222',
    services: [{ name: 'db' }],
  });
});

test('one volume does not take its version to the present data of its group', async () => {
  const { world, ask } = await updated({ db: mounting('data', 'files') });
  await ask('post /api/volumes/{name}/restore', '409 CONFLICT', { body: { withVersion: true } });
  await ask(restoreApp, '202', { path, body: { withVersion: true } });
  expect(changesIn(world)).toEqual(['db']);
});

test('a service that may use several groups changes its version only while it is stopped', async () => {
  const { world, ask } = await updated({ db: mounting('data'), search: mounting('index'), web: {} });
  const body = { group: 'data', withVersion: true };
  await ask(restoreApp, '409 CONFLICT', { path, body });
  world.run({ kind: 'app.stop', name: 'shop' });
  await ask(restoreApp, '202', { path, body });
  expect(changesIn(world)).toEqual(['db', 'web']);
});

const privileged = { container: { privileged: true } };
const notRestored = ['db:1', true, 'VersionNotRestored'] as const;

test.each([
  ['gets the version of its data', [{}, {}], ['db:2', undefined, 'VersionRestored']],
  ['stays stopped if that cannot run', [{}, privileged], notRestored],
  ['gives its privileges to no version that only a node knows', [privileged, privileged], notRestored],
] as const)('after a restore of an earlier state, an app %s', async (_, fields, [image, stopped, event]) => {
  const appIn = (version: 1 | 2): Parameters<CopyWorld['applyApp']>[0] => ({
    services: inVersion({ db: { ...mounting('data'), ...fields[version - 1] } }, version),
    jobs: { sweep: { image: `db:${version}` } },
  });
  const world = await CopyWorld.with(appIn(1));
  secure('locked', world.lab);
  const restoreState = world.backUp();
  world.applyApp(appIn(2));
  await world.pass(5);
  const controller = new SurvivingVersions({
    ...world.facts,
    agents: agentsWith(recordOf(world)),
    archives: () => ({ ensure: async () => {} }),
    propose: async (_term, body) => ({ result: world.run(body) }),
    onError: (error) => world.errors.push(error),
  });
  const awaiting = (): readonly string[] | undefined => ordersByNode(world.facts).get('n3')?.awaitingVersion;
  restoreState();
  await world.pass(3);
  expect(awaiting()).toEqual(['db', 'job/sweep']);
  const [earlier] = world.rows();
  controller.start(world.lab.term);
  controller.tick();
  await drained();
  expect([awaiting(), world.lab.assignment(earlier?.metadata.name ?? '').spec.desired]).toEqual([
    undefined,
    'stopped',
  ]);
  const job = world.lab.state.table('job').get('sweep');
  expect([job?.spec.image, job?.status.stopped && true]).toEqual([image, stopped]);
  const { spec } = world.lab.service('db');
  expect([spec.image, spec.stopped, world.events(event).length, world.errors]).toEqual([
    image,
    stopped,
    1,
    [],
  ]);
});
