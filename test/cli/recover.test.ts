// `orion volume recover`: which volume of a group decides its version.

import { expect, test } from 'vitest';
import { readRows } from '../../src/cli/install/sheet/outcome.ts';
import type { OrionClient } from '../../src/client/index.ts';
import type { Volume } from '../../src/model/objects.ts';
import { type Canned, FakeApi, problem } from './fake-api.ts';
import { volume } from './objects.ts';
import { orion } from './terminal.ts';

function lost(name: string, other: string): Volume {
  const row = volume(name, { lost: true, outage: 'it is lost', groupedWith: [other] });
  return { ...row, spec: { backup: { to: 'nas' } } };
}

function responsesFor(name: string, time: string): Record<string, Canned> {
  const entry = { id: '11111111', kind: 'backup', time, version: { members: [], differences: [] } };
  const restored = volume(name, { results: [{ id: 'restore', kind: 'restore', time }] });
  return {
    [`GET /api/volumes/${name}/history`]: { body: { entries: [entry] } },
    [`POST /api/volumes/${name}/restore`]: { status: 202, body: { id: 'restore', volume: name, entry } },
    [`GET /api/volumes/${name}`]: { body: restored },
  };
}

/** The backup of `db` is the newer one. */
async function recover(
  responses: Record<string, Canned>,
): Promise<{ exitCode: number; stderr: string; restores: unknown[] }> {
  const api = await FakeApi.start({
    'GET /api/nodes': { body: { items: [], resourceVersion: '7' } },
    'GET /api/volumes': { body: { items: [lost('files', 'db'), lost('db', 'files')], resourceVersion: '7' } },
    ...responsesFor('files', '2001-01-01T00:00:00.000Z'),
    ...responsesFor('db', '2001-01-02T00:00:00.000Z'),
    ...responses,
  });
  const { exitCode, stderr } = await orion(['volume', 'recover', '--peers', api.url]);
  const restores = api.asked
    .filter(({ method }) => method === 'POST')
    .map(({ url, body }): unknown => [url, JSON.parse(body)]);
  return { exitCode, stderr, restores };
}

test('only the newest backup of a group brings its version', async () => {
  expect(await recover({})).toMatchObject({
    exitCode: 0,
    restores: [
      ['/api/volumes/db/restore', { withVersion: true }],
      ['/api/volumes/files/restore', expect.not.objectContaining({ withVersion: true })],
    ],
  });
});

test('a later backup by the other side of a takeover is named, and not restored', async () => {
  const entries = [
    { id: '22222222', kind: 'backup', time: '2001-06-01T00:00:00.000Z', isOfOtherSide: true },
    { id: '11111111', kind: 'backup', time: '2001-01-02T00:00:00.000Z' },
  ];
  const { stderr, restores } = await recover({ 'GET /api/volumes/db/history': { body: { entries } } });
  expect(stderr).toContain('`orion volume restore db --at 22222222`');
  expect(JSON.stringify(restores)).not.toContain('22222222');
});

test('if that one fails, no earlier version takes its place', async () => {
  expect(await recover({ 'POST /api/volumes/db/restore': problem(409, 'CONFLICT', 'no space') })).toEqual({
    exitCode: 1,
    stderr: expect.stringContaining('db of its group has to be restored first'),
    restores: [['/api/volumes/db/restore', { withVersion: true }]],
  });
});

test('the table of a recovery does not advise a retry where the user has to choose', async () => {
  const listAll = async (kind: string) => ({ items: kind === 'volumes' ? [lost('db', 'files')] : [] });
  const noteFor = async (error: string): Promise<string | undefined> => {
    const outcomes = new Map([['db', { name: 'db', error }]]);
    return (await readRows({ listAll } as unknown as OrionClient, outcomes, true))[0]?.note;
  };
  expect(await noteFor('no space')).toContain('tries again');
  expect(
    await noteFor('Choose one: `orion volume restore db --at 11111111`. Resolve the conflict and retry.'),
  ).not.toMatch(/tries again|retry/);
});
