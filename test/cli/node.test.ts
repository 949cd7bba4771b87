import { setTimeout } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { followDrain } from '../../src/cli/commands/cluster/drain-follow.ts';
import type { ObjectSource } from '../../src/cli/commands/inspect/observe.ts';
import type { Condition } from '../../src/model/metadata.ts';
import type { Node } from '../../src/model/objects.ts';
import { applying, Lab } from '../state/lab.ts';
import { like } from '../wording.ts';
import { FakeApi, problem } from './fake-api.ts';
import { node } from './objects.ts';
import { orion } from './terminal.ts';

const pi = node('pi-1', '10.0.0.1');

test.each([
  [['cordon', 'pi-1'], 'cordon', {}, 'node/pi-1 takes no new replicas\n'],
  [['uncordon', 'pi-1'], 'uncordon', {}, 'node/pi-1 takes replicas again\n'],
  [['trust', 'pi-1'], 'trust', {}, 'node/pi-1 is trusted\n'],
  [['untrust', 'pi-1'], 'untrust', {}, 'node/pi-1 is not trusted\n'],
  [['witness', 'pi-1', '--off'], 'unwitness', {}, 'node/pi-1 is no witness\n'],
  [
    ['drain', 'pi-1', '--deadline', '10m'],
    'drain',
    { deadlineSeconds: 600 },
    like('node/pi-1 … drained … orion node drain pi-1 --wait\n'),
  ],
  [['drain', 'pi-1', '--force'], 'drain', { force: true }, like('… orion node drain pi-1 --force --wait\n')],
  [
    ['label', 'pi-1', 'disk=ssd', 'a-b=c-', 'zone-'],
    'labels',
    { labels: { disk: 'ssd', 'a-b': 'c-', zone: null } },
    'node/pi-1 labelled\n',
  ],
])('node %j sends what was asked, and says so', async (args, route, body, said) => {
  const api = await FakeApi.start({
    [`POST /api/nodes/pi-1/${route}`]: { body: pi },
    'GET /api/services': { body: { items: [], resourceVersion: '1' } },
  });
  const { stdout, exitCode } = await orion(['node', ...args, '--peers', api.url]);
  expect([exitCode, stdout]).toEqual([0, said]);
  expect(JSON.parse(api.asked.at(-1)?.body ?? '')).toEqual(body);
});

test('node drain names the services that are bound to the node, and the way out', async () => {
  const lab = new Lab();
  lab.register('pi-1');
  lab.run(applying('shop', { web: {}, db: { mounts: [{ source: '/srv/db', target: '/data' }] } }));
  lab.run({ kind: 'service.unbind', name: 'db', node: 'pi-1' });
  const items = [...lab.state.services.values()];
  const api = await FakeApi.start({
    'POST /api/nodes/pi-1/drain': { body: pi },
    'GET /api/services': { body: { items, resourceVersion: '1' } },
  });
  const { stderr } = await orion(['node', 'drain', 'pi-1', '--peers', api.url]);
  expect(stderr).toMatch(/^service\/db does not move.*orion unbind db[^\n]*\n$/);
});

test('node remove forgets a node, or tells why not', async () => {
  const api = await FakeApi.start({
    'DELETE /api/nodes/pi-1': { status: 204, body: '' },
    'DELETE /api/nodes/pi-2': problem(409, 'CONFLICT', 'The node "pi-2" is not down.'),
  });
  const removed = await orion(['node', 'remove', 'pi-1', '--peers', api.url]);
  expect([removed.exitCode, removed.stdout]).toEqual([0, 'node/pi-1 removed\n']);
  const refused = await orion(['node', 'remove', 'pi-2', '--peers', api.url]);
  expect([refused.exitCode, refused.stderr]).toEqual([5, expect.stringContaining('"pi-2" is not down')]);
});

test.each([
  ['owns a volume', { node: 'pi-1' }, [], 2],
  ['owns a volume', { node: 'pi-1' }, ['--yes'], 0],
  ['has the only copy of a volume', { node: 'pi-2', copies: [{ node: 'pi-1' }] }, [], 2],
  ['has one of two copies', { node: 'gone', copies: [{ node: 'pi-1' }, { node: 'pi-2' }] }, [], 0],
])(
  'node remove --force of a connected node that %s (%j) with %j exits with %i',
  async (_, status, flags, code) => {
    const volume = { metadata: { name: 'db' }, status: { phase: 'ready', ...status } };
    const api = await FakeApi.start({
      'GET /api/nodes': { body: { items: [pi], resourceVersion: '1' } },
      'GET /api/volumes': { body: { items: [volume], resourceVersion: '1' } },
      'GET /api/security': { body: { mode: 'locked', machines: [] } },
      'DELETE /api/nodes/pi-1?force=true': { status: 204, body: '' },
      'GET /api/nodes/pi-1': problem(404, 'NOT_FOUND', 'There is no such node.'),
    });
    const { exitCode } = await orion(['node', 'remove', 'pi-1', '--force', ...flags, '--peers', api.url]);
    expect([exitCode, api.asked.some(({ method }) => method === 'DELETE')]).toEqual([code, code === 0]);
  },
);

test.each([
  [['cordon']],
  [['drain', 'pi-1', '--deadline', 'soon']],
  [['drain', 'pi-1', '--timeout', 'soon']],
  [['label', 'pi-1']],
  [['paint', 'pi-1']],
])('node %j is refused', async (args) => {
  const { exitCode, stderr } = await orion(['node', ...args]);
  expect([exitCode, stderr]).toEqual([2, expect.stringContaining('error: ')]);
});

test.each([[['=ssd']], [['disk']], [['disk=a', 'disk-']]])('the labels %j are refused', async (labels) => {
  const { stderr, exitCode } = await orion(['node', 'label', 'pi-1', ...labels]);
  expect([exitCode, stderr]).toEqual([2, expect.stringContaining('key=value')]);
});

test('a maintained node shows it where its state stands', async () => {
  const drained = { ...pi, spec: { schedulable: false, drain: { since: pi.metadata.createdAt } } };
  const items = [pi, { ...pi, spec: { schedulable: false } }, drained];
  const api = await FakeApi.start({ 'GET /api/nodes': { body: { items, resourceVersion: '7' } } });
  const { stdout } = await orion(['get', 'nodes', '--peers', api.url]);
  const states = stdout.split('\n').map((line) => line.split(/ +/)[1]);
  expect(states.slice(0, 4)).toEqual(['STATE', 'ready', 'cordoned', 'draining']);
});

/** A node in the states that a drain goes through; then nothing more happens. */
function source(...states: readonly Node[]): ObjectSource {
  const versioned = (one: Node, version: number): Node => ({
    ...one,
    metadata: { ...one.metadata, resourceVersion: String(version) },
  });
  const [first, ...later] = states.map((one, i) => versioned(one, i + 1));
  return {
    listAll: async () => ({ items: [first], resourceVersion: '1' }),
    watch: async function* watch() {
      for (const object of later) {
        yield { type: 'CHANGE', changes: [{ type: 'MODIFIED', object }], resourceVersion: '1' };
      }
    },
  } as unknown as ObjectSource;
}

const draining = (status?: Condition['status'], message = '', reason = 'Moving'): Node => {
  const lastTransitionTime = pi.metadata.createdAt;
  const condition = { type: 'Drained', reason, message, lastTransitionTime };
  return {
    ...pi,
    spec: { schedulable: false, drain: { since: lastTransitionTime } },
    status: { ...pi.status, conditions: status === undefined ? [] : [{ ...condition, status }] },
  };
};

test('a drain that is followed says each news once, and ends when the node is empty', async () => {
  const said: string[] = [];
  const states = [
    draining(),
    draining('False', '1 replica is left; web 0: no'),
    draining('False', '1 replica is left; web 0: no'),
    draining('True', 'no replica is left'),
  ];
  const options = { signal: new AbortController().signal, say: (text: string) => said.push(text) };
  expect(await followDrain(source(...states), 'pi-1', options)).toBe('drained');
  expect(said).toEqual(['1 replica is left\n  web 0: no', 'no replica is left']);
  expect(await followDrain(source(draining(), pi), 'pi-1', options)).toBe('cancelled');
  expect(await followDrain(source(draining()), 'pi-1', options)).toBe('stopped');
});

test.each([
  ['Blocked', undefined, 'blocked'],
  ['Blocked', '2100-01-01T00:00:00.000Z', 'drained'],
  ['Waiting', undefined, 'drained'],
])('a drain that is %s with the deadline %s ends as %s', async (reason, deadline, end) => {
  const stuck = draining('False', 'db 0: no', reason);
  const drain = { since: pi.metadata.createdAt, ...(deadline !== undefined && { deadline }) };
  const states = source({ ...stuck, spec: { ...stuck.spec, drain } }, draining('True'));
  const slow: ObjectSource = {
    ...states,
    async *watch(options) {
      await setTimeout(10); // Timers fire in order, so the patience has ended by then.
      if (!options?.signal?.aborted) yield* states.watch(options);
    },
  };
  const options = { signal: new AbortController().signal, say: () => {}, patienceMs: 1 };
  expect(await followDrain(slow, 'pi-1', options)).toBe(end);
});
