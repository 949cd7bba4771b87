import { randomBytes } from 'node:crypto';
import { chownSync, existsSync, statSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { recordLimits } from '../../src/lib/limits.ts';
import type { Command } from '../../src/model/command.ts';
import { writeBackup } from '../../src/protocol/backup.ts';
import { inheritRows } from '../../src/server/offline/carry-over.ts';
import { recover } from '../../src/server/offline/recover.ts';
import { checkBackup, restoreBackup } from '../../src/server/offline/restore.ts';
import { decodeBundle } from '../../src/server/state/row-codec.ts';
import { keyOf } from '../../src/server/state/row.ts';
import { State } from '../../src/server/state/state.ts';
import { archiveOf } from '../archives/rig.ts';
import { applying, hashOfRows, Lab, rowsOf } from '../state/lab.ts';
import { tempDirectory } from '../storage/temp-directory.ts';
import { backupOf, look, makeDirectory, originOf, startMs, writeConfig } from './fixtures.ts';

let directory: string;
let backup: Buffer;
let oldClusterId: string;

beforeEach(async () => {
  directory = await tempDirectory();
  const old = join(directory, 'old');
  writeConfig(directory);
  ({ clusterId: oldClusterId } = await makeDirectory(old, ['a', 'b']));
  await recover({ configFile: join(directory, 'cluster.toml'), id: 'pi-1', dataDir: old, apply: true });
  backup = await backupOf(old);
});

function restore(bytes: Buffer, dataDir = join(directory, 'new')) {
  const backupFile = join(directory, 'home.backup');
  writeFileSync(backupFile, bytes);
  return restoreBackup({ backupFile, configFile: join(directory, 'cluster.toml'), id: 'pi-1', dataDir });
}

test('a backup becomes a new cluster of one voter with the same objects, and versions far above', async () => {
  const restored = await restore(backup);
  expect(restored.index).toBe(restored.header.index + 2 ** 32);
  expect(restored.clusterId).not.toBe(oldClusterId);
  expect(restored.others).toEqual(['pi-2', 'pi-3']);
  const now = await look(join(directory, 'new'));
  expect(now.identity).toMatchObject({ clusterId: restored.clusterId, epoch: 0 });
  expect(now.restored.genesis?.founders.map(({ storeId }) => storeId)).toEqual([now.identity.storeId]);
  expect(now.restored).toMatchObject({ lastIndex: restored.index, hardState: { vote: undefined } });
  expect(now.restored.base.configuration?.voters.map(({ peerId }) => peerId)).toEqual(['pi-1']);
  const then = await look(join(directory, 'old'));
  const objects = (rows: typeof now.rows): unknown => rows.filter((row) => 'metadata' in row);
  expect(objects(now.rows)).toEqual(objects(then.rows));
  const { index } = restored;
  expect(now.rows.flatMap((row) => (row.kind === 'Changes' ? decodeBundle(row) : []))).toEqual([
    [index, index, expect.any(String), []], // whoever watched looks anew
  ]);
  expect(existsSync(join(directory, 'new.partial'))).toBe(false);
});

test('a write that the backup holds is remembered: tried again over the restore it is answered, not done twice', async () => {
  const { index: applied } = await restore(backup);
  const { rows } = await look(join(directory, 'new'));
  const byKey = new Map(rows.map((row) => [keyOf(row), row]));
  const state = new State({ applied, clusterId: 'new', rows: byKey, hash: hashOfRows(byKey) });
  const put = (name: string, index: number) => {
    const body = { kind: 'setting.put', name, data: 'again', schema: 1, requestId: 'again' } as const;
    const command: Command = { ...body, origin: originOf(name) };
    return state.apply({ index, term: 9, time: startMs, payload: { kind: 'command', command } });
  };
  expect(put('a', applied + 1)).toMatchObject({ result: { kind: 'repeated', index: 2 }, changes: [] });
  expect(state.settings.get('a')?.spec.data).toBe('value of a');
  expect(put('never', applied + 2).result).toMatchObject({ kind: 'object', created: true });
  const audit = state.operationsBefore(Infinity, 10);
  expect(audit.map(({ index, method, path }) => [index, method, path])).toEqual([
    [applied + 2, 'PUT', expect.any(String)],
    [applied, 'OFFLINE', 'orion restore'],
    [applied - 2 ** 32, 'OFFLINE', 'orion cluster recover'],
    [3, 'PUT', expect.any(String)],
    [2, 'PUT', expect.any(String)],
  ]);
  expect(audit[1]?.message).toBe(
    `pi-1 began a new cluster with index ${applied - 2 ** 32} of ${oldClusterId}.`,
  );
  expect(audit[2]?.members).toEqual({
    before: { learners: [], voters: ['pi-1', 'pi-2', 'pi-3'] },
    after: { learners: [], voters: ['pi-1'] },
  });
  expect(state.operation(audit[2]?.id ?? '')).toEqual(audit[2]);
});

test('a directory that is there and empty is taken, one that holds anything is not touched', async () => {
  const taken = join(directory, 'taken');
  mkdirSync(taken);
  await restore(backup, taken);
  expect((await look(taken)).rows.filter((row) => row.kind === 'Setting')).toHaveLength(2);
  const before = readdirSync(taken);
  await expect(restore(backup, taken)).rejects.toMatchObject({ code: 'USAGE' });
  expect(readdirSync(taken)).toEqual(before);
});

test.skipIf(process.getuid?.() !== 0)('root leaves all files to the owner of the directory', async () => {
  const dataDir = join(directory, 'owned');
  mkdirSync(dataDir);
  chownSync(dataDir, 1, 1);
  const owners = () =>
    new Set(
      ['', ...readdirSync(dataDir, { recursive: true, encoding: 'utf8' })].map(
        (name) => statSync(join(dataDir, name)).uid,
      ),
    );
  await restore(backup, dataDir);
  expect(owners()).toEqual(new Set([1]));
  await recover({ configFile: join(directory, 'cluster.toml'), id: 'pi-1', dataDir, apply: true });
  expect(owners()).toEqual(new Set([1]));
});

test('a backup of the format before is restored, too', async () => {
  const older = await backupOf(join(directory, 'old'), { format: 1, version: '0.1.0' });
  const { header } = await restore(older);
  expect(header.format).toBe(1);
  expect((await look(join(directory, 'new'))).rows.filter((row) => row.kind === 'Setting')).toHaveLength(2);
});

test('files of services are restored with the state, and leave nothing behind if they are damaged', async () => {
  const archives = [archiveOf(randomBytes(300_000)), archiveOf(randomBytes(10))];
  const andOneAgain = [...archives, ...archives.slice(0, 1)];
  const listed = { archives: andOneAgain.map(({ digest, bytes }) => ({ digest, bytes })) };
  const read = ({ digest }: { digest: string }) => archives.find((one) => one.digest === digest)!.read(0);
  await restore(await backupOf(join(directory, 'old'), listed, read));
  const names = archives.map(({ digest }) => `${digest.slice(7)}.tar`).toSorted();
  expect(readdirSync(join(directory, 'new', 'archives')).toSorted()).toEqual(names);
  const wrong = await backupOf(join(directory, 'old'), listed, ({ bytes }) =>
    archiveOf(Buffer.alloc(bytes)).read(0),
  );
  await expect(restore(wrong, join(directory, 'other'))).rejects.toThrow('digest');
  expect([existsSync(join(directory, 'other')), existsSync(join(directory, 'other.partial'))]).toEqual([
    false,
    false,
  ]);
});

test('what is no whole backup leaves nothing behind', async () => {
  const flipped = Buffer.from(backup);
  flipped[backup.length >> 1] = (flipped[backup.length >> 1] ?? 0) ^ 4;
  for (const bytes of [Buffer.alloc(0), Buffer.from('rubbish'), backup.subarray(0, -1), flipped]) {
    await expect(restore(bytes)).rejects.toMatchObject({ code: 'MALFORMED' });
    expect(readdirSync(directory).toSorted()).toEqual(['cluster.toml', 'home.backup', 'old']);
  }
});

test('rows that are not those of the state hash are refused, and leave nothing behind', async () => {
  const lying = await backupOf(join(directory, 'old'), { hash: 'e'.repeat(32) });
  await expect(restore(lying)).rejects.toMatchObject({ code: 'MALFORMED' });
  expect(existsSync(join(directory, 'new'))).toBe(false);
  expect(existsSync(join(directory, 'new.partial'))).toBe(false);
});

test('a place where nothing can be made is told as that', async () => {
  await expect(restore(backup, '/proc/nope/deep')).rejects.toMatchObject({
    code: 'USAGE',
    message: expect.stringContaining('/proc/nope/deep cannot be used as a data directory: ENOENT') as string,
  });
});

test('a file that is not there, a peer that is not listed: said, with nothing made', async () => {
  const configFile = join(directory, 'cluster.toml');
  const dataDir = join(directory, 'new');
  const missing = { backupFile: join(directory, 'nothing'), configFile, id: 'pi-1', dataDir };
  await expect(restoreBackup(missing)).rejects.toMatchObject({ code: 'USAGE' });
  writeFileSync(join(directory, 'home.backup'), backup);
  const stranger = { ...missing, backupFile: join(directory, 'home.backup'), id: 'pi-9' };
  await expect(restoreBackup(stranger)).rejects.toMatchObject({ code: 'CONFIG_INVALID' });
  expect(existsSync(dataDir)).toBe(false);
});

test('a backup is read whose service is large enough to be stored in two rows', async () => {
  const lab = new Lab();
  const env = { LARGE: 'x'.repeat(recordLimits.splitSpecBytesMin) };
  lab.run(applying('shop', { web: { runtime: 'container', image: 'web', env } }));
  const rows = rowsOf(lab.state);
  expect([...rows.values()].map(({ kind }) => kind)).toContain('Head');
  const { hash, chunks } = inheritRows(rows);
  const { header } = await restore(backup);
  const backupFile = join(directory, 'large.backup');
  await writeFile(backupFile, writeBackup({ ...header, hash }, chunks()));
  expect(await checkBackup({ backupFile })).toMatchObject({ hasContainers: true });
});
