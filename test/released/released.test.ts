// What each release stored works in this build: data directories of a peer that was stopped and of one that was killed, the directory of
// an agent, and a backup. make.ts wrote them with the release itself. migrations.test.ts compares each row of the older ones.

import { cpSync, readFileSync, rmSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { asPeerId } from '../../raft/types.ts';
import { type Assignment, OrionClient } from '../../src/client/index.ts';
import type { Collection } from '../../src/model/kinds.ts';
import type { AgentIdentity } from '../../src/protocol/agent/agent-directory.ts';
import { recover } from '../../src/server/offline/recover.ts';
import { restoreBackup } from '../../src/server/offline/restore.ts';
import type { Row } from '../../src/server/state/row.ts';
import { openStorage, type Storage } from '../../src/server/storage/open.ts';
import { until } from '../e2e/until.ts';
import { previousRelease } from './build.ts';
import { type Expected, type Held, home, releases, takeHome, unpack } from './home.ts';

test('the first and the previous release are kept', () => {
  expect(releases).toEqual(expect.arrayContaining(['0.1.0', previousRelease]));
});

/** Objects among the rows of a state, by their kind and name. */
function objectsIn(rows: Iterable<Row>): Record<string, unknown> {
  const objects = [...rows].flatMap((row) => ('metadata' in row ? [row] : []));
  return Object.fromEntries(objects.map((object) => [`${object.kind}/${object.metadata.name}`, object]));
}

const objectsOf = ({ objects }: Held): Record<string, unknown> => objectsIn(Object.values(objects).flat());

interface Replica {
  readonly name: string;
  readonly state: string;
  readonly startedAt: string | undefined;
}

const replicasOfWeb = (assignments: readonly Assignment[]): readonly Replica[] =>
  assignments
    .filter(({ spec }) => spec.service === 'web')
    .map(({ metadata, status }) => ({
      name: metadata.name,
      state: status.state,
      startedAt: status.startedAt,
    }));

async function untilReady(): Promise<void> {
  await until('the peer is ready', async () => (await fetch(`${home.api}/readyz`)).ok);
}

/** Asks a peer that runs for everything that the release had. */
async function expectHeld(client: OrionClient, { at, objects, revisions, operations }: Held): Promise<void> {
  for (const collection of Object.keys(objects) as Collection[]) {
    const { items } = await client.listAll(collection, { at });
    expect(items).toEqual(objects[collection]);
  }
  for (const [service, kept] of Object.entries(revisions)) {
    expect((await client.revisions(service)).items).toEqual(kept);
  }
  const { items } = await client.audit({ limit: 500 });
  expect(items.filter(({ index }) => index <= Number(at))).toEqual(operations);
}

describe.each(releases)('what orion %s stored', (version) => {
  let leave: () => Promise<void>;
  let expected: Expected;

  beforeEach(async () => {
    leave = await takeHome();
    unpack(version);
    expected = home.expected();
  });
  afterEach(() => leave());

  const isPrevious = version === previousRelease;

  /** Opens a copy of a data directory. */
  async function withCopy<T>(directory: string, look: (storage: Storage) => Promise<T>): Promise<T> {
    const copy = home.path('copy');
    cpSync(home.path(directory), copy, { recursive: true });
    const storage = await openStorage({ directory: copy, peerId: asPeerId(home.peerId) });
    try {
      return await look(storage);
    } finally {
      await storage.close();
      rmSync(copy, { recursive: true });
    }
  }

  /** Runs the peer on a directory while `act` asks it. */
  async function whileRuns(directory: string, act: (client: OrionClient) => Promise<void>): Promise<void> {
    const peer = home.peer(directory);
    peer.start();
    try {
      await untilReady();
      await act(new OrionClient({ peers: [home.api] }));
    } finally {
      await peer.kill('SIGTERM');
    }
  }

  const migrate = (directory: string): Promise<unknown> =>
    recover({ configFile: home.configFile, id: home.peerId, dataDir: home.path(directory), apply: true });

  /** The name of a directory, if this build opens it as it is. */
  const ifPrevious = (directory: string): string[] => (isPrevious ? [directory] : []);

  test.each(ifPrevious('peer'))('the state is read whole', async (directory) => {
    const read = await withCopy(directory, async ({ state }) => {
      const { snapshot, rows, discarded } = await state.load();
      expect(discarded).toBe(false);
      expect(objectsIn(rows.values())).toEqual(objectsOf(expected.stopped));
      return snapshot;
    });
    expect(read).toMatchObject(expected.last);
  });

  test.each(ifPrevious('killed'))(
    'a peer that was killed has what was in its log alone',
    async (directory) => {
      const at = Number(expected.killed.at);
      const flushed = await withCopy(directory, async ({ state }) => state.snapshot?.index);
      expect(flushed).toBeLessThan(at);
      await whileRuns(directory, (client) => expectHeld(client, expected.killed));
    },
  );

  test('a peer and an agent go on where they were', async () => {
    if (!isPrevious) await migrate('peer');
    await whileRuns('peer', async (client) => {
      if (isPrevious) await expectHeld(client, expected.stopped);
      const manifest = readFileSync(home.path('orion.json'), 'utf8');
      const { changes } = await client.apply(manifest, { format: 'json' });
      expect(changes.map(({ action }) => action)).toEqual(changes.map(() => 'unchanged'));

      const identity = readFileSync(home.path('node-1/identity.json'), 'utf8');
      const agent = home.agent('node-1', 'fast');
      agent.start();
      try {
        const before = replicasOfWeb(expected.stopped.objects.assignments);
        await until('the same replicas run again, as new processes', async () => {
          const now = replicasOfWeb((await client.listAll('assignments')).items);
          const isNew = now.every(({ startedAt }, i) => startedAt !== before[i]?.startedAt);
          if (isNew && now.every(({ state }) => state === 'running')) {
            expect(now.map(({ name }) => name)).toEqual(before.map(({ name }) => name));
            return true;
          }
          throw new Error(JSON.stringify(now));
        });
        const greeting = 'grüße aus Zürich 世界';
        const log = [greeting, '[orion] restart 1: it ended, and nothing recorded how', greeting];
        await until('each log has the lines of both processes', async () => {
          const lines: string[] = [];
          for await (const { line } of client.logs('web', { tail: 100 })) lines.push(line);
          expect(lines.toSorted()).toEqual(before.flatMap(() => log).toSorted());
          return true;
        });
      } finally {
        await agent.kill('SIGTERM');
      }
      const { agentId } = JSON.parse(identity) as AgentIdentity;
      expect(JSON.parse(readFileSync(home.path('node-1/identity.json'), 'utf8'))).toMatchObject({
        agentId,
      });
    });
  });

  test('the backup becomes a cluster with the same objects', async () => {
    const restored = await restoreBackup({
      backupFile: home.path('home.backup'),
      configFile: home.configFile,
      id: home.peerId,
      dataDir: home.path('restored'),
    });
    expect(restored.header.version.split('+')[0]).toBe(version);
    if (isPrevious)
      await withCopy('restored', async ({ state }) => {
        const { rows } = await state.load();
        expect(objectsIn(rows.values())).toEqual(objectsOf(expected.stopped));
      });
    await whileRuns('restored', async (client) => {
      expect((await client.listAll('settings')).items).toEqual(expected.stopped.objects.settings);
    });
  });
});
