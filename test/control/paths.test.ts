// Containers run on the nodes that have the paths that they mount, and `bindTo` starts them where their directories are.

import { expect, test } from 'vitest';
import { PathController } from '../../src/features/paths/controller.ts';
import { pollLimits } from '../../src/features/paths/limits.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { unmetPaths } from '../../src/model/scheduling/paths.ts';
import { planLoss } from '../../src/server/control/scheduler/loss.ts';
import { checkNodes } from '../../src/views/explain/why.ts';
import { like } from '../wording.ts';
import { appText, applyingApp, AppWorld, type Members } from './app-world.ts';
import { nodes } from './data-world.ts';
import { finish } from './finish.ts';
import { drained } from './world.ts';

const certificates = { source: '/etc/letsencrypt', target: '/certs', readOnly: true };
const directory = { source: '/srv/db', target: '/data' };

class PathWorld extends AppWorld {
  /** The paths that each node has. One without an entry does not respond. */
  readonly has = new Map<string, readonly string[]>(nodes.map((node) => [node, []]));
  readonly #paths = new PathController({
    view: this.lab.state,
    isConnected: (node) => this.control.liveNodes.has(node),
    ask: async (node, { paths }) =>
      this.has.get(node) &&
      paths.map(({ path }) => (this.has.get(node)?.includes(path) ? 'present' : 'missing')),
    propose: (term, command) => this.propose(term, command),
    nowMs: () => this.now + this.#skippedMs,
    onError: (error) => this.errors.push(error),
  });
  #skippedMs = 0;

  constructor(has: { n1?: string[]; n2?: string[]; n3?: string[] } = {}) {
    super();
    for (const [node, paths] of Object.entries(has)) this.has.set(node, paths);
    const { onChanges } = this;
    this.onChanges = (changes) => {
      onChanges(changes);
      this.#paths.onChanges(changes);
    };
    this.#paths.start(1);
    this.#paths.tick();
  }

  async poll(afterMs: number = pollLimits.pollMs): Promise<void> {
    this.#skippedMs += afterMs;
    this.#paths.tick();
    await drained();
    await this.settle();
  }

  bindTo(node: string, services: Members, options = {}): ReturnType<AppWorld['submit']> {
    return this.submit({ ...applyingApp(services, options), bindTo: node } as CommandBody);
  }
}

test.each([true, false])(
  'a container starts on the node that has its path; together: %s',
  async (together) => {
    const world = new PathWorld({ n3: [certificates.source] });
    const conditions: string[] = [];
    const { onChanges } = world;
    world.onChanges = (changes) => {
      onChanges(changes);
      conditions.push(world.condition('web', 'Placed') ?? '');
    };
    await world.deployApp(
      { web: { mounts: [certificates, { volume: 'data', target: '/data' }] } },
      { together },
    );
    expect(world.created).toEqual(['web@n3']);
    expect(conditions.filter((one) => one.startsWith('False'))).toEqual([]);
    const [first] = checkNodes(world.lab.service('web'), [world.lab.node('n1')], []);
    expect(first?.filters.filter(({ passed }) => !passed)).toEqual([
      { filter: 'paths', passed: false, detail: 'lacks /etc/letsencrypt' },
    ]);
    expect(await world.submit({ kind: 'service.move', name: 'web', index: 0, node: 'n1' })).toMatchObject({
      kind: 'refused',
    });
    const entries = world.lab.log.length;
    await world.poll();
    expect(world.lab.log).toHaveLength(entries);
  },
);

test('a service waits for a path, and the loss of its node is planned with it', async () => {
  const world = new PathWorld();
  world.has.delete('n3');
  await world.deployApp({ web: { mounts: [certificates] } }, { together: false });
  const statesOn = (node: string): string[] =>
    unmetPaths(world.lab.service('web').spec, world.lab.node(node)).map(({ state }) => state);
  expect([statesOn('n1'), statesOn('n3')]).toEqual([['missing'], ['unreported']]);
  world.has.set('n3', []);
  await world.poll();
  expect(world.condition('web', 'Placed')).toEqual(like('False … 3 nodes lack /etc/letsencrypt'));
  world.has.set('n2', [certificates.source]);
  await world.poll();
  expect(world.created).toEqual(['web@n2']);
  expect(finish(planLoss(world.lab.state, 'n2', { liveNodes: undefined, wallMs: 0 }))).toMatchObject([
    { node: null, reason: '2 nodes lack /etc/letsencrypt' },
  ]);
});

test('an app stays when a path vanishes, and moves when a rollout adds one', async () => {
  const world = new PathWorld({ n1: [certificates.source], n2: [certificates.source, '/srv/keys'] });
  const web = { mounts: [certificates] };
  await world.deployApp({ web });
  world.has.set('n1', []);
  await world.poll(pollLimits.recheckMs);
  await world.deployApp({ web, db: {} });
  expect(world.created).toEqual(['web@n1', 'db@n1']);
  await world.deployApp({ web, db: { mounts: [{ ...certificates, source: '/srv/keys' }] } });
  expect(world.where()).toEqual(['db@n2', 'web@n2']);
});

test('a member may read a directory that another one creates', async () => {
  const world = new PathWorld();
  world.data = (replica) => {
    world.has.set(replica.spec.node, [directory.source]);
    return { mounts: replica.spec.service === 'db' ? [directory.source] : [], imageVolumes: [] };
  };
  await world.deployApp({ db: { mounts: [directory] }, web: { mounts: [{ ...directory, readOnly: true }] } });
  await world.poll();
  expect(world.where()).toEqual(['db@n1', 'web@n1']);
});

test('supplied paths restrict nothing, and a path that disappears moves nothing', async () => {
  const supplied = ['/etc/timezone', '/etc/localtime', '/var/run/docker.sock'];
  const world = new PathWorld({ n1: [certificates.source] });
  await world.deployApp({ web: { mounts: [certificates] } });
  world.has.set('n1', []).set('n3', [certificates.source]);
  await world.poll();
  expect(world.lab.node('n1').status.paths).toEqual([{ path: certificates.source, state: 'missing' }]);
  const mounts = supplied.map((source) => ({ source, target: source, readOnly: true }));
  await world.deployApp({ web: { mounts: [certificates] }, clock: { mounts } });
  expect(world.created).toEqual(['web@n1', 'clock@n1']);
});

test('remote needs shared', () => {
  const parse = (mount: object) => () => parseManifests(appText({ web: { mounts: [mount] } }), 'json');
  expect(parse({ ...directory, remote: true })).toThrow(expect.objectContaining({ code: 'INVALID' }));
  expect(parse({ ...certificates, shared: true, remote: true })).not.toThrow();
});

test('bindTo starts an app on that node, and never moves it', async () => {
  const world = new PathWorld();
  const services = { db: { mounts: [directory] }, web: { mounts: [{ volume: 'data', target: '/data' }] } };
  const jobs = { dump: { mounts: [directory] } };
  expect(await world.bindTo('n9', services)).toMatchObject({ code: 'NOT_FOUND' });
  await world.bindTo('n3', services, { jobs });
  expect(world.where()).toEqual(['db@n3', 'web@n3']);
  expect(world.lab.state.table('job').get('dump')?.status.bindings).toMatchObject([
    { node: 'n3', unconfirmed: true },
  ]);
  const again = await world.bindTo('n2', services, { jobs });
  expect(again.kind === 'applied' && again.changes.every(({ action }) => action === 'unchanged')).toBe(true);
  expect(world.created).toHaveLength(2);

  await world.deployApp({ other: { mounts: [{ ...directory, source: '/srv/other' }] } }, { name: 'old' });
  await world.submit({ kind: 'service.delete', name: 'other' });
  await world.bindTo('n3', { other: { mounts: [{ ...directory, source: '/srv/other' }] } }, { name: 'old' });
  expect(world.where('old')).toEqual(['other@n1']);
});

test('bindTo is refused if the volumes of the app are on another node', async () => {
  const world = new PathWorld();
  const web = { mounts: [{ volume: 'data', target: '/data' }] };
  await world.deployApp({ web });
  expect(await world.bindTo('n2', { web, db: { mounts: [directory] } })).toMatchObject({
    code: 'CONFLICT',
    message: like('… on n1 … `orion volume move data n2` …'),
  });
  expect(world.lab.state.services.get('db')).toBeUndefined();
});

test('a path that is present is checked less often than a missing one', async () => {
  const world = new PathWorld({ n1: [certificates.source], n2: [certificates.source, '/srv/keys'] });
  await world.deployApp({
    web: { mounts: [certificates, { ...certificates, source: '/srv/keys', target: '/keys' }] },
  });
  const states = (): unknown => world.lab.node('n1').status.paths?.map(({ state }) => state);
  world.has.set('n1', ['/srv/keys']);
  await world.poll();
  expect(states()).toEqual(['present', 'present']);
  await world.poll(pollLimits.recheckMs);
  expect(states()).toEqual(['missing', 'present']);
});

test('bindTo refuses a new directory for a service whose data is on another node', async () => {
  const world = new PathWorld();
  await world.bindTo('n3', { db: { mounts: [directory] } });
  const more = { db: { mounts: [directory, { source: '/srv/photos', target: '/photos' }] } };
  expect(await world.bindTo('n2', more)).toMatchObject({
    code: 'CONFLICT',
    message: like('… on n3 … /srv/photos … `orion unbind db --to n2` …'),
  });
  expect(await world.bindTo('n3', more)).toMatchObject({ kind: 'applied' });
});

test.for([
  { access: {}, expected: [] },
  { access: { readOnly: true }, expected: ['0@n1:1'] },
] as const)(
  'the last good version does not start in a shared directory that a later one could write to: $access',
  async ({ access, expected }) => {
    const world = new PathWorld({ n1: [directory.source] });
    const mounts = [{ ...directory, shared: true as const, ...access }];
    const spec = { mounts, rollout: { strategy: 'recreate' as const } };
    world.nodeFault = ({ spec: { revision, held } }) =>
      revision > 1 && held !== true ? { reason: 'CRASH_LOOP', message: '', exitCode: 1 } : undefined;
    await world.deploy(spec);
    await world.poll();
    expect(world.processList()).toEqual(['0@n1:1']);
    await world.deploy({ ...spec, image: 'db:2' });
    expect(world.processList().filter((one) => one.endsWith(':1'))).toEqual(expected);
  },
);
