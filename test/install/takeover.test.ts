// `orion cluster takeover`: when it refuses, what it announces, and what is left for a repeated command.

import { describe, expect, test } from 'vitest';
import type { PeerState } from '../../src/cli/install/neighbours.ts';
import { failOver, isPromised, readRemainder } from '../../src/cli/install/takeover/fail-over.ts';
import { previewOf } from '../../src/cli/install/takeover/preview.ts';
import { warnings as warningsOf } from '../../src/cli/install/takeover/report.ts';
import { type Survey, survey } from '../../src/cli/install/takeover/survey.ts';
import { OrionClient } from '../../src/client/index.ts';
import type { Node, Service, Volume } from '../../src/model/objects.ts';
import { takenOverReason } from '../../src/model/taken-over.ts';
import type { Takeover } from '../../src/model/takeover.ts';
import type { FailoverPlan } from '../../src/model/volumes/status-schema.ts';
import type { LastState } from '../../src/protocol/recovery.ts';
import { type Canned, FakeApi, problem } from '../cli/fake-api.ts';
import { assignment, node, service, volume } from '../cli/objects.ts';

const nowMs = Date.parse('2030-01-01T12:00:00.000Z');
const ago = (seconds: number): string => new Date(nowMs - seconds * 1_000).toISOString();

/** As pi-2 knows it. Each machine's name is also its address. */
function stateOf(
  voters: readonly string[],
  learners: readonly string[],
  workers: readonly string[] = [],
): LastState {
  const peers = [...voters, ...learners];
  return {
    found: {
      id: 'pi-2',
      storeId: '2',
      clusterId: 'c',
      epoch: 0,
      term: 3,
      lastTerm: 3,
      lastIndex: 50,
      impaired: false,
      differs: false,
      voters,
    },
    timeMs: nowMs,
    level: 5,
    peers: peers.map((id) => ({ id, api: `https://${id}:6060` })),
    nodes: [...peers, ...workers].map((name) => node(name, name)),
    members: [],
    replicas: [],
    volumes: [],
  };
}

const two = stateOf(['pi-1'], ['pi-2']);
const three = stateOf(['pi-1', 'pi-2', 'pi-3'], [], ['worker']);
const five = stateOf(['pi-1', 'pi-2', 'pi-3', 'pi-4', 'pi-5'], []);

/** `on`: the machines that are on, with the state of their peers. */
function surveyOf(state: LastState, on: Record<string, PeerState>, commitIndex = 50): Promise<Survey> {
  return survey(state, {
    peer: async (url) => on[new URL(url).hostname] ?? 'silent',
    commitIndex: async () => commitIndex,
    machine: async ({ host }) => host in on,
  });
}

test('a former only voter that has given way can take over once its successor is dead', async () => {
  const state = { ...stateOf(['pi-2'], ['pi-1']), gaveWayTo: { peer: 'pi-1' } as Takeover };
  await expect(surveyOf(state, { 'pi-1': 'ready' })).rejects.toThrow('has a leader');
  const found = await surveyOf(state, {});
  expect(found.lost).toEqual(['pi-1']);
  expect(warningsOf(state, found).join()).toContain('pi-2 has given way to pi-1');
});

describe('the survey', () => {
  test('gives up the machines that do not respond, and no survivor', async () => {
    expect(await surveyOf(two, {})).toEqual({ lost: ['pi-1'], otherPeers: [] });
    expect((await surveyOf(three, {})).lost).toEqual(['pi-1', 'pi-3', 'worker']);
    expect((await surveyOf(three, { worker: 'silent' })).lost).toEqual(['pi-1', 'pi-3']);
    expect(await surveyOf(five, { 'pi-5': 'leaderless' })).toMatchObject({
      lost: ['pi-1', 'pi-3', 'pi-4'],
      otherPeers: [{ id: 'pi-5' }],
    });
    const learners = stateOf(['pi-1'], ['pi-2', 'pi-3']);
    expect((await surveyOf(learners, { 'pi-3': 'leaderless' })).lost).toEqual(['pi-1']);
  });

  test('lets a witness take over only as the last peer, for surviving workers', async () => {
    const withWitness = (state: LastState, name: string): LastState => ({
      ...state,
      nodes: state.nodes.with(
        state.nodes.findIndex(({ metadata }) => metadata.name === name),
        { ...node(name, name), spec: { witness: true } },
      ),
    });
    const other = { 'pi-5': 'leaderless' } as const;
    await expect(surveyOf(withWitness(five, 'pi-2'), other)).rejects.toThrow('run this command on pi-5');
    await expect(surveyOf(withWitness(three, 'pi-2'), {})).rejects.toThrow('start another machine');
    expect((await surveyOf(withWitness(three, 'pi-2'), { worker: 'silent' })).lost).toEqual(['pi-1', 'pi-3']);
    expect((await surveyOf(withWitness(five, 'pi-5'), other, 60)).lost).toHaveLength(3);
  });

  test.each<[string, () => Promise<Survey>]>([
    ['has a leader', () => surveyOf(two, { 'pi-1': 'ready' })],
    ['pi-1 can elect a leader', () => surveyOf(two, { 'pi-1': 'leaderless' })],
    ['pi-2 and pi-3 can elect a leader', () => surveyOf(three, { 'pi-3': 'leaderless' })],
    ['pi-2 can elect a leader', () => surveyOf(stateOf(['pi-2'], ['pi-1']), {})],
    ['pi-1 responds at pi-1, although its peer does not', () => surveyOf(two, { 'pi-1': 'silent' })],
    ['pi-5 has later changes', () => surveyOf(five, { 'pi-5': 'leaderless' }, 51)],
  ])('refuses with "%s"', async (message, run) => {
    await expect(run()).rejects.toThrow(message);
  });
});

function lost(name: string, status: Partial<Volume['status']> = {}, spec: Volume['spec'] = {}): Volume {
  return { ...volume(name, { phase: 'ready', node: 'pi-1', ...status }), spec };
}

function mounting(name: string, volumes: readonly string[]): Service {
  const { spec, ...rest } = service(name);
  return { ...rest, spec: { ...spec, volumes: volumes.map((one) => ({ volume: one, target: `/${one}` })) } };
}

test('the preview says for each app what it loses, and promises only what this machine can see', () => {
  const backup = { time: ago(7_200), snapshot: 's', sizeBytes: 1, target: 'nas' };
  const plain = service('bound');
  const bound: Service = {
    ...plain,
    spec: { ...plain.spec, mounts: [{ source: '/srv/data', target: '/data' }] },
    status: {
      ...plain.status,
      bindings: [{ index: 0, node: 'pi-1', mounts: ['/srv/data'], imageVolumes: [] }],
    },
  };
  const replica = assignment('web-0');
  const { lines, promised } = previewOf({
    state: {
      nodes: three.nodes,
      members: [mounting('photos', ['db', 'cache']), mounting('safe', ['here']), bound, service('web')],
      replicas: [{ ...replica, spec: { ...replica.spec, service: 'web', node: 'pi-3' } }],
      volumes: [
        lost('db'),
        lost('cache', {}, { copies: 0, cache: true }),
        lost('here', { node: 'pi-2' }),
        lost('synced', { mirror: { node: 'pi-2', state: 'current', since: ago(900) } }),
        lost('far', { holders: ['pi-3', 'worker'] }),
        lost('saved', { holders: ['pi-3'], backup }),
        lost('only', { holders: ['pi-3'] }),
      ],
    },
    self: 'pi-2',
    lost: ['pi-1', 'pi-3'],
    copyTimeOf: ({ metadata }) => (metadata.name === 'db' ? ago(40) : undefined),
    nowMs,
  });
  expect(lines).toEqual([
    'app/bound',
    expect.stringMatching(/service\/bound STAYS DOWN: .* directory of pi-1.*`orion unbind bound --to NODE`/),
    'app/photos',
    '  volume/cache is a cache, and starts empty',
    '  volume/db continues from a copy that is at most 40 s old; later writes are lost',
    'app/web',
    expect.stringContaining('loses no data'),
    expect.stringContaining('volume/synced continues from its mirror on pi-2'),
    expect.stringContaining('volume/far continues from its copy on worker'),
    expect.stringMatching(/volume\/saved STAYS DOWN: it has only a backup.*`orion volume restore saved`/),
    expect.stringContaining('volume/only STAYS DOWN: it has no copy and no backup'),
  ]);
  expect(Object.fromEntries(promised)).toEqual({ db: ago(40), cache: '' });
});

test('the summary of 30 apps names only the oldest copy, and the app that stays down', () => {
  const names = Array.from({ length: 28 }, (_, at) => `app${at + 10}`);
  const replica = assignment('web-0');
  const { summary } = previewOf({
    state: {
      nodes: two.nodes,
      members: [
        ...names.map((name) => mounting(name, [name])),
        mounting('wiki', ['only', 'pages']),
        service('web'),
      ],
      replicas: [{ ...replica, spec: { ...replica.spec, service: 'web' } }],
      volumes: [...names, 'only', 'pages'].map((name) => lost(name)),
    },
    self: 'pi-2',
    lost: ['pi-1'],
    copyTimeOf: ({ metadata: { name } }) =>
      name === 'only' ? undefined : ago(name === 'app20' ? 7_200 : 40),
    nowMs,
  });
  expect(summary.join('\n')).toMatchInlineSnapshot(`
    "web will start again, and lose no data.
    app20, app10, app11 and 25 more will continue from data that is at most 2 h old (the oldest is that of app20). Later writes are lost.
    app/wiki
      volume/only STAYS DOWN: it has no copy and no backup, so only pi-1 has its data
      volume/pages continues from a copy that is at most 40 s old; later writes are lost"
  `);
});

const copy = { epoch: 1, number: 7, time: ago(40) };
const planned = (name: string, plan: Partial<FailoverPlan>, status: Partial<Volume['status']> = {}): Volume =>
  lost(name, { failover: { targets: [{ node: 'pi-2', copy }], emptied: [], ...plan }, ...status });

test('the user is asked again about any loss that the preview has not announced', () => {
  const failover = {
    volume: planned('db', { emptied: ['cache'] }, { groupedWith: ['cache'] }),
    target: { node: 'pi-2', copy },
  };
  const isAccepted = (promised: Record<string, string>): boolean =>
    isPromised(failover, new Map(Object.entries(promised)));
  expect(isAccepted({ db: ago(40), cache: '' })).toBe(true);
  expect(isAccepted({ db: ago(10), cache: '' })).toBe(false);
  expect(isAccepted({ db: ago(40) })).toBe(false);
  expect(isAccepted({ cache: '' })).toBe(false);
});

function down(name: string, reason: string): Node {
  const { status, ...rest } = node(name, name);
  const ready = { type: 'Ready', status: 'False', reason, message: '', lastTransitionTime: ago(1) } as const;
  return { ...rest, status: { ...status, state: 'down', conditions: [ready] } };
}

async function leaderWith(
  volumes: readonly Volume[],
  more: Record<string, Canned> = {},
): Promise<{ api: FakeApi; client: OrionClient }> {
  const nodes = [down('pi-1', takenOverReason), node('pi-2', 'pi-2'), down('worker', 'HeartbeatMissed')];
  const api = await FakeApi.start({
    'GET /api/nodes': { body: { items: nodes, resourceVersion: '7' } },
    'GET /api/cluster/stats': { body: { nodes: { 'pi-2': {} } } },
    'GET /api/volumes': { body: { items: volumes, resourceVersion: '7' } },
    ...more,
  });
  return { api, client: new OrionClient({ peers: [api.url] }) };
}

describe('a repeated command', () => {
  test('fails over what is left on the nodes that were given up, and forces only past a missing fence', async () => {
    const unfenced = { node: 'pi-2', copy, unfenced: 'pi-1 may still write' };
    const { api, client } = await leaderWith(
      [
        lost('done', { node: 'pi-2' }),
        planned('other', {}, { node: 'worker' }),
        planned('db', {}, { groupedWith: ['files'] }),
        planned('files', {}, { groupedWith: ['db'] }),
        planned('synced', { targets: [unfenced] }),
        planned('unfit', { targets: [{ ...unfenced, obstacle: 'it lacks a GPU' }] }),
        planned('saved', { targets: [], refusal: 'restore it' }),
      ],
      { 'POST /api/volumes/db/failover': { body: {} }, 'POST /api/volumes/synced/failover': { body: {} } },
    );
    const { failovers, blocked } = await readRemainder(client, 'pi-2');
    expect(blocked.map(({ reason }) => reason)).toEqual(['it lacks a GPU', 'restore it']);
    for (const failover of failovers) await failOver(client, failover);
    expect(
      api.asked
        .filter(({ method }) => method === 'POST')
        .map(({ url, body }): unknown => [url, JSON.parse(body)]),
    ).toEqual([
      ['/api/volumes/db/failover', { to: 'pi-2', generation: { epoch: 1, number: 7 } }],
      ['/api/volumes/synced/failover', { to: 'pi-2', generation: { epoch: 1, number: 7 }, force: true }],
    ]);
  });

  test('decides nothing before every survivor has reported its copies', async () => {
    const unconnected = await leaderWith([], { 'GET /api/cluster/stats': { body: { nodes: {} } } });
    await expect(readRemainder(unconnected.client, 'pi-2')).rejects.toThrow('pi-2 has not connected');
    const warnings = ['its node pi-1 is down: waiting for the report of pi-2'];
    const unreported = await leaderWith([planned('db', { targets: [] }, { warnings })]);
    await expect(readRemainder(unreported.client, 'pi-2')).rejects.toThrow('report of pi-2');
  });

  test('accepts a refusal only if the group has failed over by itself meanwhile', async () => {
    const failover = { volume: planned('db', {}, { epoch: 1 }), target: { node: 'pi-2', copy } };
    const attempt = async (epoch: number): Promise<void> => {
      const { client } = await leaderWith([], {
        'POST /api/volumes/db/failover': problem(409, 'CONFLICT', 'refused'),
        'GET /api/volumes/db': { body: lost('db', { epoch }) },
      });
      return failOver(client, failover);
    };
    await attempt(2);
    await expect(attempt(1)).rejects.toThrow('refused');
  });
});
