import { Level } from 'level';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { StateStore } from '../../src/server/peer/ports.ts';
import { levelKey } from '../../src/server/state/row.ts';
import { openStateStore } from '../../src/server/storage/state-store.ts';
import { emptyStateImage, MemoryStateStore } from './memory-state-store.ts';
import { sent, snapshotSuite } from './snapshot-suite.ts';
import { pointAt, setting, settingKey, stateStoreSuite } from './state-store-suite.ts';
import { tempDirectory } from './temp-directory.ts';

async function levelStore(): Promise<() => Promise<StateStore>> {
  const directory = join(await tempDirectory(), 'state');
  return () => openStateStore({ directory, chunkBytes: 1_000 });
}

async function memoryStore(): Promise<() => Promise<StateStore>> {
  const image = emptyStateImage();
  return async () => new MemoryStateStore(image, { chunkBytes: 1_000 });
}

stateStoreSuite('LevelDB', levelStore);
stateStoreSuite('memory', memoryStore);
snapshotSuite('LevelDB', levelStore);
snapshotSuite('memory', memoryStore);

test('both kinds of store name and cut equal states alike', async () => {
  const rows = new Map(
    ['b', 'a', 'ü', '€', '𝄞', '\uffff'].map((name) => [settingKey(name), setting(name, 'x'.repeat(900))]),
  );
  const level = await (await levelStore())();
  const memory = await (await memoryStore())();
  for (const store of [level, memory]) await store.flush({ snapshot: pointAt(3), rows });
  expect(await sent(level)).toEqual(await sent(memory));
  await level.close();
});

test('the format on disk follows the level', async () => {
  const directory = join(await tempDirectory(), 'state');
  const store = await openStateStore({ directory });
  await store.load();
  const formatOnDisk = async (): Promise<unknown> => {
    await store.close();
    const level = new Level<string, Buffer>(join(directory, '0000000001'), {
      valueEncoding: 'buffer',
    });
    const value = await level.get('!meta');
    await level.close();
    return (JSON.parse(String(value?.subarray(4))) as { format: unknown }).format;
  };
  await store.flush({ snapshot: pointAt(3), rows: new Map([[settingKey('a'), setting('a', '1')]]) });
  expect(await formatOnDisk()).toBe(4);
  const reopened = await openStateStore({ directory });
  await reopened.load();
  await reopened.flush({ snapshot: pointAt(4), rows: new Map([[levelKey, { kind: 'Level', level: 2 }]]) });
  await reopened.flush({ snapshot: pointAt(5), rows: new Map([[settingKey('a'), setting('a', '2')]]) });
  await reopened.close();
  expect(await formatOnDisk()).toBe(5);
});
