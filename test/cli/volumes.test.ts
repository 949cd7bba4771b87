// `orion volume move|failover`, and the volumes in a drain.

import { expect, test } from 'vitest';
import { LeavingVolumes } from '../../src/cli/commands/cluster/drain-volumes.ts';
import type { ObjectSource } from '../../src/cli/commands/inspect/observe.ts';
import type { LiveLine } from '../../src/cli/output/live-lines.ts';
import type { Node, Volume } from '../../src/model/objects.ts';
import { type Canned, FakeApi } from './fake-api.ts';
import { node, volume } from './objects.ts';
import { orion } from './terminal.ts';

async function apiWith(responses: Record<string, Canned>): Promise<FakeApi> {
  const api = await FakeApi.start(responses);
  return api;
}

const hoursAgo = (hours: number): string => new Date(Date.now() - hours * 3_600_000).toISOString();
const copies = [
  { node: 'pi-2', epoch: 1, number: 9, time: hoursAgo(3) },
  { node: 'pi-3', epoch: 1, number: 7, time: hoursAgo(5) },
];

/** `down`: the nodes that are down. */
function clusterWith(status: Partial<Volume['status']>, down: readonly string[]): Promise<FakeApi> {
  const nodeOf = (name: string): Node => {
    const one = node(name, '10.0.0.1');
    return down.includes(name) ? { ...one, status: { ...one.status, state: 'down' } } : one;
  };
  const items = ['pi-1', 'pi-2', 'pi-3'].map(nodeOf);
  return apiWith({
    'GET /api/volumes/db': { body: volume('db', { copies, ...status }) },
    'GET /api/nodes': { body: { items, resourceVersion: '7' } },
    'POST /api/volumes/db/failover': { body: volume('db') },
  });
}

const failoversOf = ({ asked }: FakeApi): unknown[] =>
  asked.filter(({ method }) => method === 'POST').map(({ body }): unknown => JSON.parse(body));

const outage = { outage: 'its node pi-1 is down' };

test.each([
  ['y\n', 0, [{ to: 'pi-2', generation: { epoch: 1, number: 9 } }]],
  ['\n', 2, []],
])('a failover states the age of the copy and its risk, and asks: %j', async (input, exitCode, sent) => {
  const api = await clusterWith({ ...outage, groupedWith: ['uploads'] }, ['pi-1']);
  const args = ['volume', 'failover', 'db', '--peers', api.url];
  const outcome = await orion(args, {}, {}, { input, isInputTerminal: true });
  expect(outcome.stderr).toMatch(
    /on pi-2, from a copy that is 3 h old[^]*with it: uploads[^]*may still write[^]*\[y\/N\]/,
  );
  expect([outcome.exitCode, failoversOf(api)]).toEqual([exitCode, sent]);
});

test('a script must pass --yes', async () => {
  const api = await clusterWith(outage, ['pi-1']);
  const { exitCode, stderr } = await orion(['volume', 'failover', 'db', '--peers', api.url]);
  expect([exitCode, stderr, failoversOf(api)]).toEqual([2, expect.stringContaining('--yes'), []]);
});

test('a failover skips a newer copy on a node that is down, and states the age of the one that it uses', async () => {
  const api = await clusterWith(outage, ['pi-1', 'pi-2']);
  const { stdout, stderr } = await orion(['volume', 'failover', 'db', '--yes', '--peers', api.url]);
  expect([stdout, stderr]).toEqual(['volume/db failed over to pi-3\n', expect.stringContaining('5 h old')]);
});

test('a volume fails over while its node is up, if that has lost the data', async () => {
  const api = await clusterWith({ outage: 'its data is missing on pi-1' }, []);
  const { exitCode, stderr } = await orion(['volume', 'failover', 'db', '--yes', '--peers', api.url]);
  expect([exitCode, failoversOf(api).length]).toEqual([0, 1]);
  expect(stderr).not.toContain('cut off');
});

test.each([
  [{}, [], [], /pi-1 is up.*`orion volume move db NODE`/],
  [{}, ['pi-1'], [], 'try again in a few seconds'],
  [{ phase: 'creating' as const }, [], [], 'has no data yet'],
  [{ ...outage, copies: [] }, ['pi-1'], [], 'no copy on a node that is up'],
  [outage, ['pi-1'], ['--to', 'pi-9'], 'choose pi-2 or pi-3'],
])('a failover of %j is refused with a hint', async (status, down, more, hint) => {
  const api = await clusterWith(status, down);
  const { exitCode, stderr } = await orion([
    'volume',
    'failover',
    'db',
    '--yes',
    ...more,
    '--peers',
    api.url,
  ]);
  expect([exitCode, failoversOf(api)]).toEqual([5, []]);
  expect(stderr).toMatch(hint);
});

test.each([
  [{}, 0, 'volume/db moved to pi-2\n', ''],
  [{ error: 'pi-2 is full' }, 5, '', 'failed: pi-2 is full'],
])('a move prints its result: %j', async (ending, exitCode, stdout, stderr) => {
  const results = [{ id: 'mine', kind: 'move' as const, time: hoursAgo(0), ...ending }];
  const api = await apiWith({
    'POST /api/volumes/db/move': { status: 202, body: { id: 'mine' } },
    'GET /api/volumes/db': { body: volume('db', { results }) },
  });
  const outcome = await orion(['volume', 'move', 'volume/db', 'pi-2', '--peers', api.url]);
  expect(outcome).toEqual({ exitCode, stdout, stderr: expect.stringContaining(stderr) });
  expect(api.asked[0]?.body).toBe('{"to":"pi-2"}');
});

test('a drain shows the progress and the arrival of each volume of its node, and then stops polling', async () => {
  const operation = { id: 'op', kind: 'move', to: 'pi-2', step: 'preparing', since: hoursAgo(0) } as const;
  const progress = { id: 'op', activity: 'sending to pi-2', doneBytes: 600, totalBytes: 1_024 };
  const other = volume('other', { node: 'pi-3', operation });
  const lists = [
    [volume('db', { operation, progress }), other],
    new Error('no leader'),
    [volume('db', { operation: { ...operation, step: 'stopping' } }), other],
    [volume('db', { node: 'pi-2' }), other],
    [],
  ];
  const listAll = async (): Promise<unknown> => {
    const items = lists.shift();
    if (items instanceof Error) throw items;
    return { items };
  };
  const said: string[] = [];
  const lines = {
    show: (shown: readonly LiveLine[]) => void said.push(...shown.map(({ text }) => text)),
    note: (text: string) => void said.push(text),
  };
  const volumes = new LeavingVolumes({ listAll } as unknown as ObjectSource, {
    node: 'pi-1',
    lines,
    steps: 2,
  });
  for (let poll = 0; poll < 6; poll += 1) await volumes.refresh();
  volumes.close();
  expect(said).toEqual([
    'volume/db: moving to pi-2: sending, 512B of 1Ki (50 %)',
    'volume/db: moving to pi-2: stopping its services',
    'volume/db moved to pi-2',
    'the data of volume/db moved to pi-2',
  ]);
  expect(lists).toEqual([[]]);
});
