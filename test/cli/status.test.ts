// `orion status`. test/e2e/takeover.test.ts runs it on real machines.

import { describe, expect, test } from 'vitest';
import { ejectionLock, exclusively } from '../../src/cli/machine-lock.ts';
import { collectionOf, objectKinds } from '../../src/model/kinds.ts';
import type { OrionObject, Service } from '../../src/model/objects.ts';
import { ejectingAnnotation } from '../../src/model/services/compose-names.ts';
import { ago, metadata, node, replica, service } from '../tui/demo.ts';
import { FakeApi } from './fake-api.ts';
import { orion, type Outcome } from './terminal.ts';

const peer = (id: string, role = 'follower'): object => ({ id, role, voter: true, lastContactMs: null });

async function status(items: readonly OrionObject[], view: object = {}, ...args: string[]): Promise<Outcome> {
  const quorum = { need: 1, have: 1, voters: 1 };
  const body = {
    name: 'home',
    self: 'pi-1',
    leader: 'pi-1',
    peers: [peer('pi-1')],
    alarms: [],
    quorum,
    ...view,
  };
  const query = body.leader === null ? '?consistency=stale' : '';
  const lists = objectKinds.map((kind) => [
    `GET /api/${collectionOf(kind)}${query}`,
    { body: { items: items.filter((one) => one.kind === kind), resourceVersion: '7' } },
  ]);
  const security = { body: { mode: 'mode' in view ? view.mode : 'locked' } };
  const api = await FakeApi.start({
    'GET /api/cluster': { body },
    'GET /api/security': security,
    ...Object.fromEntries(lists),
  });
  return orion(['status', '--peers', api.url, ...args]);
}

function app(
  name: string,
  failing: Record<string, string> = {},
  more: Partial<Service['spec']> = {},
): Service {
  const conditions = Object.entries(failing).map(([type, reason]) => ({
    type,
    reason,
    status: type === 'Progressing' ? ('True' as const) : ('False' as const),
    message: reason,
    lastTransitionTime: ago(1),
  }));
  const ready = conditions.length === 0 ? 1 : 0;
  const row = service(name, { replicas: 1, ready, running: ready, revision: 1, conditions, more });
  return { ...row, metadata: metadata(name, { owner: name }) };
}

const volume = (name: string, more: object, spec: object = { backup: { to: 'nas' } }): OrionObject => ({
  kind: 'Volume',
  metadata: metadata(name, { owner: name }),
  spec,
  status: { phase: 'ready', epoch: 1, usedBy: [name], node: 'pi-1', ...more },
});

const names = Array.from({ length: 40 }, (_, at) => `application-${at + 10}`);
const crashing = (name: string): OrionObject[] => [
  app(name, { Available: 'NoReplicas' }),
  replica(name, 0, { node: 'pi-1', state: 'failed', message: 'exited with code 1' }),
];

function expectOneScreen({ stdout }: Outcome): void {
  expect(stdout.trimEnd().split('\n').length).toBeLessThanOrEqual(22);
  expect(stdout.split('\n').filter((line) => line.length > 80)).toEqual([]);
}

test('a start, an update, a first copy and a stopped app need no user', async () => {
  const route = { kind: 'Route', metadata: metadata('old'), spec: { service: 'old' }, status: {} };
  const outcome = await status([
    node('pi-1'),
    app('db', { Available: 'NoReplicas', Progressing: 'RollingOut' }),
    app('web', { Progressing: 'DependencyMissing' }, { dependsOn: ['db'] }),
    app('wiki', { Progressing: 'RollingOut' }),
    app('photos'),
    volume('photos', { warnings: ['pi-2 has no whole copy yet'], isCatchingUp: true }),
    app('old', {}, { stopped: true }),
    route as OrionObject,
  ]);
  expect(outcome).toEqual({
    exitCode: 0,
    stdout: 'home: all is well (1 machine, 5 apps)\nIn progress: db, photos, web, wiki\n',
    stderr: '',
  });
});

describe('data without a backup', () => {
  const target: OrionObject = {
    kind: 'BackupTarget',
    metadata: metadata('nas'),
    spec: { repository: '/mnt/nas', password: 'key' },
    status: {},
  };
  const directory = { mounts: [{ source: '/srv/films', target: '/films' }] };

  test('is one problem, also during a first copy, with the commands that work now', async () => {
    const copying = { warnings: ['pi-2 has no whole copy yet'], isCatchingUp: true };
    const items = [node('pi-1'), volume('photos', copying, {}), volume('wiki', {}, {})];
    const outcome = await status([...items, app('films', {}, directory)]);
    expect(outcome.exitCode).toBe(1);
    expect(outcome.stdout).toMatch(
      /^home: 1 problem.*\n\nThe data of films, photos and wiki has no backup\.\n[^]*\n {2}orion target add NAME REPOSITORY\n$/,
    );
    expect((await status(items, { mode: 'open' })).stdout).toMatch(
      /orion cluster lock.*\n {2}orion target add/,
    );
    expect((await status([...items, target])).stdout).toMatch(/\n {2}orion target default nas\n/);
  });

  test('is none if its owner has said so', async () => {
    const outcome = await status([
      node('pi-1'),
      volume('films', {}, { noBackup: true }),
      volume('thumbnails', {}, { cache: true, copies: 0 }),
      app('notes', {}, { mounts: [{ source: '/mnt/nas/notes', target: '/data', shared: true }] }),
    ]);
    expect(outcome.exitCode).toBe(0);
  });

  test('outside of volumes is still named once there is a target', async () => {
    const outcome = await status([node('pi-1'), app('films', {}, directory), target]);
    expect([outcome.exitCode, outcome.stdout]).toEqual([
      0,
      expect.stringMatching(/outside of volumes of: films\n$/),
    ]);
  });
});

test('the wait for a stopped dependency needs a user', async () => {
  const web = app('web', { Progressing: 'DependencyMissing' }, { dependsOn: ['db'] });
  const outcome = await status([node('pi-1'), app('db', {}, { stopped: true }), web], {}, '-o', 'name');
  expect(outcome).toMatchObject({ exitCode: 1, stdout: 'service/web\n' });
});

test('a dead machine with 40 apps is one cause, before the others', async () => {
  const stranded = { node: 'pi-2', outage: 'its node is down', failover: { targets: [{ node: 'pi-1' }] } };
  const items = [
    node('pi-1'),
    node('pi-2', { state: 'down' }),
    ...crashing('api'),
    volume('api', { warnings: ['no other node can keep a copy: add a node'] }),
    ...names.flatMap((name) => [
      app(name, { Placed: 'NoNode' }, { volumes: [{ volume: name }] }),
      volume(name, stranded),
    ]),
  ];
  const outcome = await status(items);
  expectOneScreen(outcome);
  expect(outcome.exitCode).toBe(1);
  expect(outcome.stdout).toMatch(
    /^home: 2 problems.*\n\nThe machine pi-2 is down, which affects 41 apps\.\n[^]*orion volume failover app\/application-10[^]*orion why api\n$/,
  );
  expect(outcome.stdout).toMatch(
    /\n {2}40 apps need a manual failover: application-10, [^]*\n {2}api still runs, with less redundancy\.\n {2}orion /,
  );
  expect(JSON.parse((await status(items, {}, '-o', 'json')).stdout)).toMatchObject({
    ok: false,
    problems: [{ object: 'node/pi-2', apps: ['api', ...names] }, { object: 'service/api' }],
  });
});

test('a long cause is shown whole', async () => {
  const warnings = ['the copy is 9 min old', `the last copy failed: "${'deep/'.repeat(80)}" is too long`];
  const outcome = await status([node('pi-1'), app('api'), volume('api', { warnings })]);
  expectOneScreen(outcome);
  expect(outcome.stdout.replaceAll(/\s+/g, ' ')).toContain('is too long');
});

test('40 causes fit one screen, and -o wide has them all', async () => {
  const items = [node('pi-1'), ...names.flatMap(crashing)];
  const outcome = await status(items);
  expectOneScreen(outcome);
  expect(outcome.stdout).toMatch(/\nand 36 more: orion status -o wide\n$/);
  expect((await status(items, {}, '-o', 'wide')).stdout.match(/orion why/g)).toHaveLength(40);
});

test('a lost quorum is one cause with the peers that are missing', async () => {
  const peers = [peer('pi-1'), peer('pi-2', 'unknown'), peer('pi-3', 'unknown')];
  const view = { leader: null, peers, quorum: { need: 2, have: null, voters: 3 } };
  const items = [node('pi-1'), node('pi-2'), node('pi-3'), app('web'), replica('web', 0, { node: 'pi-2' })];
  const outcome = await status(items, view);
  expectOneScreen(outcome);
  expect(outcome.exitCode).toBe(1);
  expect(outcome.stdout).toMatch(
    /1 problem[^]*pi-2 and pi-3 do not respond[^]*Apps: web[^]*orion cluster takeover/,
  );
});

test('without a quorum, it names the apps that stop on a machine that is up', async () => {
  const peers = [peer('pi-1'), peer('pi-2', 'unknown'), peer('pi-3', 'unknown')];
  const view = { leader: null, peers, quorum: { need: 2, have: null, voters: 3 } };
  const running = replica('photos', 0, { node: 'pi-1' });
  const fenced = { ...running, spec: { ...running.spec, onIsolation: 'stop', leaseSeconds: 60 } } as const;
  const items = [node('pi-1'), app('photos'), fenced, app('dns'), replica('dns', 0, { node: 'pi-1' })];
  const outcome = await status(items, view);
  expectOneScreen(outcome);
  expect(outcome.stdout).toMatch(/stop until there is a leader[^]*: photos\n[^]*orion cluster takeover/);
  expect(JSON.parse((await status(items, view, '-o', 'json')).stdout)).toMatchObject({
    problems: [{ apps: ['photos'] }],
  });
});

test('an adopted app without volumes is named while it is away from its home', async () => {
  const adopted = (name: string, on: string): Service => {
    const row = app(name);
    const labels = { 'orion/adopted-on': 'pi-1' };
    return {
      ...row,
      metadata: { ...row.metadata, labels },
      status: { ...row.status, appNode: { name: on } },
    };
  };
  const { stdout } = await status([
    node('pi-1'),
    node('pi-2'),
    adopted('wiki', 'pi-2'),
    adopted('web', 'pi-1'),
  ]);
  expect(stdout).toContain('Away from home: wiki (on pi-2, home pi-1)\n  orion rebalance --with-data');
});

test('the report of a peer comes before a warning', async () => {
  const alarms = [{ peer: 'pi-1', kind: 'disk-full', message: 'its disk is full', sinceMs: 0 }];
  const items = [node('pi-1'), volume('web', { warnings: ['the last backup failed'] })];
  expect((await status(items, { alarms }, '-o', 'name')).stdout).toBe('alert/peer-disk-full\nvolume/web\n');
});

const alert = (name: string, more: object, ...subjects: string[]): OrionObject => {
  const incidents = Array.from(subjects, (subject) => ({
    id: subject,
    subject,
    state: 'firing' as const,
    severity: 'warning' as const,
    summary: `The disk of ${subject} is 95 % full.`,
    since: ago(90),
    node: subject,
    ...more,
  }));
  const state = 'silenced' in more ? 'silenced' : 'firing';
  return { kind: 'Alert', metadata: metadata(name), spec: {}, status: { state, incidents } };
};

test('a problem that only an alert knows has its commands, and needs a user until it is silenced', async () => {
  const outcome = await status([node('pi-1'), alert('disk-filling', {}, 'pi-1')]);
  expect(outcome.exitCode).toBe(1);
  expect(outcome.stdout).toMatch(
    /\nThe disk of pi-1 is 95 % full\.\n +orion describe node\/pi-1\n +orion silence disk-filling pi-1 /,
  );
  expect((await status([node('pi-1'), alert('disk-filling', { silenced: true }, 'pi-1')])).exitCode).toBe(0);
});

test('an alert with many subjects is one cause', async () => {
  const outcome = await status([node('pi-1'), alert('disk-filling', {}, ...names.slice(0, 30))]);
  expectOneScreen(outcome);
  expect(outcome.stdout).toMatch(/1 problem[^]*fires 30 times[^]*orion describe alert\/disk-filling\n$/);
});

test('an app that an ejection has stopped needs a user, unless that command runs on this machine', async () => {
  const stopped = app('ejected-shop', {}, { stopped: true });
  const items = [
    node('pi-1'),
    { ...stopped, metadata: { ...stopped.metadata, annotations: { [ejectingAnnotation]: 'true' } } },
  ];
  expect(await status(items)).toMatchObject({
    exitCode: 1,
    stdout: expect.stringMatching(/ejection that has not finished[^]*orion start app\/ejected-shop/),
  });
  if (process.platform !== 'linux') return;
  expect(await exclusively(ejectionLock('ejected-shop'), 'taken', () => status(items))).toMatchObject({
    exitCode: 0,
    stdout: expect.stringContaining('In progress: ejected-shop'),
  });
});
