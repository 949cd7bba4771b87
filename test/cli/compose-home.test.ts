// On which node `orion start` finds the data of a new Compose app, and what it says about data that it cannot copy.

import { Writable } from 'node:stream';
import { expect, test } from 'vitest';
import { findHome, type Planning } from '../../src/cli/commands/services/protect/home.ts';
import { reviewIdleVolumes } from '../../src/cli/commands/services/protect/idle-volumes.ts';
import { planOn } from '../../src/cli/commands/services/protect/planner.ts';
import { notesOnUnreachedData } from '../../src/cli/commands/services/protect/unreached-data.ts';
import { LiveLines } from '../../src/cli/output/live-lines.ts';
import type { OrionClient } from '../../src/client/index.ts';
import { OrionError } from '../../src/lib/errors.ts';
import type { Node, Volume } from '../../src/model/objects.ts';
import type { Engine } from '../../src/platform/engine/engine.ts';
import { importCompose } from '../../src/project/other-tools/compose/compose.ts';
import { ComposeApp } from '../importing/compose-app.ts';
import { folderWith } from '../importing/folder.ts';

const compose = 'services: { web: { image: a, volumes: [db:/db, ./files:/files] } }\nvolumes: { db: {} }';

/** By node: whether it has the volume (`docker`) and the directory (`path`). Undefined: the user is no admin. */
type Having = Readonly<Record<string, readonly string[]>> | undefined;

function planningOf(having: Having, localNode: string | undefined, files = {}): Planning {
  const facts = { keepsQuorum: true, services: [], volumes: [] };
  const localNodes =
    localNode === undefined ? ({ kind: 'none' } as const) : ({ kind: 'some', name: localNode } as const);
  const client: Pick<OrionClient, 'survey' | 'findComposeData'> = {
    survey: async (node, { originals }) => {
      if (having === undefined) throw new OrionError('FORBIDDEN', 'This needs the role admin.');
      const findings = originals.map(({ source }) =>
        having[node]?.includes(source.kind) === true
          ? ({ kind: 'directory', bytes: 1 } as const)
          : ({ kind: 'missing' } as const),
      );
      return { findings, isMeasuring: false, spareBytes: 100 };
    },
    findComposeData: async () => [{ node: 'b', containers: [], volumes: ['shop_db'] }],
  };
  const names = { settings: new Set<string>(), volumes: new Set<string>(), mountSources: new Set<string>() };
  return {
    client: client as OrionClient,
    lines: new LiveLines(new Writable({ write: (_chunk, _encoding, done) => done() })),
    draft: importCompose(
      [folderWith({ 'compose.yaml': compose, ...files }, 'shop')],
      { profiles: [], env: {} },
      { ...names, isSecure: true, localNodes, data: facts, protection: { isAsked: undefined, localNode } },
    ),
    facts,
    nodes: ['a', 'b'].map((name) => ({ metadata: { name }, status: { state: 'ready' } }) as Node),
    localNodes,
    localNode,
    isAsked: false,
    isMove: false,
    mayShare: false,
  };
}

const both = ['docker', 'path'];

test.each<[string, Having, string | undefined, string | undefined]>([
  ['the only node with data, from a laptop', { b: both }, undefined, 'b'],
  ['the only node with data, from another node', { b: ['docker'] }, 'a', 'b'],
  ['this machine, if it has data too', { a: both, b: both }, 'a', 'a'],
  ['this machine, if there is no data', {}, 'a', 'a'],
  ['no node, if there is no data', {}, undefined, undefined],
])('it takes %s', async (_, having, localNode, node) => {
  expect(await findHome(planningOf(having, localNode), undefined)).toMatchObject({ node });
});

test('it refuses data that is on several nodes', async () => {
  await expect(findHome(planningOf({ a: both, b: both }, undefined), undefined)).rejects.toThrow(/a and b/);
  await expect(findHome(planningOf({ a: ['path'], b: both }, 'a'), undefined)).rejects.toThrow(
    /volume shop_db has data on b/,
  );
});

async function outcomeOf(planning: Planning, isInLocalEngine = false): Promise<string> {
  const home = await findHome(planning, undefined);
  const plan = await planOn(home, planning.draft.data, planning);
  const perform = (): Promise<void> => (isInLocalEngine ? Promise.resolve() : Promise.reject(new Error()));
  const notes = await notesOnUnreachedData(planning, { home, plan }, { perform } as unknown as Engine);
  return [
    ...plan.rows.map(({ title, result }) => `${title}: ${result}`),
    ...notes.map(({ urgency, text }) => `${urgency}: ${text}`),
  ].join('\n');
}

test("a developer's files stay, and the volumes of Compose need consent", async () => {
  expect(await outcomeOf(planningOf(undefined, 'a', { 'files/a': '1' }))).toMatch(
    /files: stays on a .* admin[^]*todo: shop would start without .* on b \(volume shop_db\)/,
  );
  expect(await outcomeOf(planningOf(undefined, 'a'))).toContain('files: not found: it becomes a new');
});

test('a volume in the engine of a machine that is no node needs consent', async () => {
  expect(await outcomeOf(planningOf({}, undefined))).not.toContain('todo');
  expect(await outcomeOf(planningOf({}, undefined), true)).toMatch(/todo: .* has the volume shop_db/);
});

test('a start from elsewhere needs consent while a node that may have the data is down', async () => {
  const nodes = [{ metadata: { name: 'b' }, status: { state: 'down' } } as Node];
  const planning = planningOf({}, undefined);
  expect(await outcomeOf({ ...planning, nodes: [...planning.nodes.slice(0, 1), ...nodes] })).toMatch(
    /todo: .* were not searched: b/,
  );
});

test.each([undefined, true])(
  "an insecure cluster gets a secret's file only with --protect: %s",
  (isAsked) => {
    const directory = folderWith({
      'compose.yaml': 'services: { web: { image: a, secrets: [key] } }\nsecrets: { key: { file: ./key } }',
      key: 'hunter2',
    });
    const { text } = new ComposeApp(
      directory,
      {},
      {
        settings: new Set(),
        volumes: new Set(),
        mountSources: new Set(),
        isSecure: false,
        localNodes: { kind: 'some', name: 'a' },
        data: { keepsQuorum: true, services: [], volumes: [] },
        protection: { isAsked, localNode: 'a' },
      },
    );
    expect(text).toMatch(isAsked ? /files: \S*key/ : /source: \S*key/);
  },
);

test.each<[string, { stage?: string; edited?: string; bytes?: number }, RegExp]>([
  ['is kept if its original is unchanged', { stage: 'copied' }, /^$/],
  ['is filled again from a changed original', { stage: 'tried', edited: 'a' }, /^shop-db$/],
  [
    'needs a choice if its app has worked',
    { edited: 'a' },
    /orion volume import shop-db --from a:docker:shop_db/,
  ],
  ['needs a choice if its original has shrunk', { stage: 'copied', edited: 'a', bytes: 1 }, /may lack data/],
  ['needs the space for a second copy', { stage: 'copied', edited: 'a', bytes: 500 }, /more space/],
])('a converted volume that nothing mounts %s', async (_title, { stage, edited, bytes = 50 }, expected) => {
  const planning = planningOf({ a: both }, 'a');
  const home = await findHome(planning, undefined);
  const client: Pick<OrionClient, 'survey'> = {
    survey: async () => ({
      findings: [{ kind: 'directory', edited, bytes }],
      isMeasuring: false,
      spareBytes: 100,
    }),
  };
  const original = { app: 'shop', node: 'a', source: { kind: 'docker', volume: 'shop_db' }, stage };
  const volume: object = {
    metadata: { name: 'shop-db' },
    spec: {},
    status: { original, usedBy: [], sizeBytes: 50 },
  };
  const plan = { node: 'a', rows: [], fates: new Map(), conversions: [], offers: [], hasChoices: false };
  const outcome = await reviewIdleVolumes(
    { ...planning, nodes: [], client: client as OrionClient },
    { home, plan, volumes: [volume as Volume] },
  ).then(
    (review) => [...review.plan.conversions.map((one) => one.volume), ...review.conflicts].join(),
    String,
  );
  expect(outcome).toMatch(expected);
});
