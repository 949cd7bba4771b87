// The offline half of `orion cluster takeover`, on the directory of pi-1.

import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { asIndex, asPeerId, asTerm } from '../../raft/types.ts';
import { isTakenOver } from '../../src/model/taken-over.ts';
import { signTakeover } from '../../src/platform/pki/takeovers.ts';
import type { StoppedPeer } from '../../src/protocol/recovery.ts';
import { appendCommands } from '../../src/server/offline/begin.ts';
import { readLastState } from '../../src/server/offline/last-state.ts';
import { recover } from '../../src/server/offline/recover.ts';
import { recordTakeover } from '../../src/server/offline/takeover-record.ts';
import { writeMarker } from '../../src/server/storage/gave-way.ts';
import { type Storage, withStorage } from '../../src/server/storage/open.ts';
import { Lab } from '../state/lab.ts';
import { tempDirectory } from '../storage/temp-directory.ts';
import { look, makeDirectory, startMs, writeConfig } from './fixtures.ts';

let peer: StoppedPeer;

const onStorage = (work: (storage: Storage) => Promise<void>): Promise<void> =>
  withStorage({ directory: peer.dataDir, peerId: asPeerId('pi-1') }, work);

/** Its log registers two nodes. None of that was applied. */
beforeEach(async () => {
  const directory = await tempDirectory();
  peer = { configFile: writeConfig(directory), id: 'pi-1', dataDir: join(directory, 'peer') };
  await makeDirectory(peer.dataDir, []);
  const lab = new Lab();
  lab.term = 6;
  for (const node of ['pi-1', 'pi-2']) lab.register(node);
  const commands = lab.log.flatMap(({ payload }) => (payload.kind === 'command' ? [payload.command] : []));
  const end = { index: asIndex(1), term: asTerm(6), time: startMs };
  await onStorage((storage) => appendCommands(storage, end, commands));
});

async function outcome(): Promise<unknown> {
  const { found, nodes } = await readLastState(peer);
  return { voters: found.voters, lost: nodes.filter(isTakenOver).map(({ metadata }) => metadata.name) };
}

test('the preview sees the whole log, and applies none of it', async () => {
  const state = await readLastState(peer);
  expect([state.nodes.length, state.peers.length]).toEqual([2, 3]);
  expect(await look(peer.dataDir)).toMatchObject({ rows: [], identity: { epoch: 0 } });
});

test('a peer that has given way names its successor, until it takes over itself', async () => {
  const successor = {
    peer: 'pi-4',
    storeId: 'disk-4',
    api: 'http://pi-4:6060',
    time: '2027-01-01T00:00:00Z',
  };
  const facts = { ...successor, clusterId: 'home', epoch: 1, formers: [], staying: [], overrules: [] };
  writeMarker(peer.dataDir, 0, signTakeover(facts, undefined, undefined));
  const { gaveWayTo, peers } = await readLastState(peer);
  expect([gaveWayTo?.peer, peers.at(-1)]).toEqual(['pi-4', { id: 'pi-4', api: successor.api }]);
  await recover({ ...peer, apply: true, lost: ['pi-2'] });
  expect((await readLastState(peer)).gaveWayTo).toBeUndefined();
});

test('the first snapshot of the new cluster has the lost nodes as down, and the record', async () => {
  const { begun } = await recover({ ...peer, apply: true, lost: ['pi-2', 'removed'] });
  expect(await outcome()).toEqual({ voters: ['pi-1'], lost: ['pi-2'] });
  const { rows, restored } = await look(peer.dataDir);
  expect(restored.lastIndex).toBe(begun?.index);
  expect(rows.find((row) => row.kind === 'Takeover')).toMatchObject({ own: { takeover: { epoch: 1 } } });
});

test('a clock that is behind does not date the takeover before the last entry', async () => {
  const time = Date.now() + 86_400_000;
  await onStorage((storage) => {
    const end = { index: asIndex(storage.log.restored.lastIndex), term: asTerm(6), time };
    return appendCommands(storage, end, [{ kind: 'node.trust', name: 'pi-1', trusted: true }]);
  });
  await recover({ ...peer, apply: true, lost: ['pi-2'] });
  const { rows } = await look(peer.dataDir);
  const takeover = { time: new Date(time).toISOString() };
  expect(rows.find((row) => row.kind === 'Takeover')).toMatchObject({ own: { takeover } });
});

test('an interruption before that snapshot leaves the old voters, and the takeover can be repeated', async () => {
  await onStorage(async (storage) => {
    await storage.log.raiseEpoch(1);
    await recordTakeover(storage, {
      dataDir: peer.dataDir,
      api: 'http://pi-1:6060',
      listed: [],
      lost: ['pi-2'],
    });
  });
  expect(await outcome()).toMatchObject({ voters: ['pi-1', 'pi-2', 'pi-3'] });
  await recover({ ...peer, apply: true, lost: ['pi-2'] });
  expect(await outcome()).toEqual({ voters: ['pi-1'], lost: ['pi-2'] });
  const { rows } = await look(peer.dataDir);
  expect(rows.find((row) => row.kind === 'Takeover')).toMatchObject({ own: { takeover: { epoch: 2 } } });
});
