// Copies of volumes in a real cluster: the pauses of busy databases, the downtime of a drain, and the cost of many unchanged files.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { present } from '../../src/lib/assert.ts';
import { policyOf } from '../../src/model/volumes/policy.ts';
import { type Database, postgres, sqlite } from '../../test/pausing/databases.ts';
import { median } from '../median.ts';
import { processorUse } from '../process-use.ts';
import { type FileSystem, type Testbed, withTestbed } from './testbed.ts';

type Row = Readonly<Record<string, string | number>>;

/** The load between two copies. */
const betweenMs = 2_000;
const fileCount = 500_000;

const parts: Readonly<Record<string, (copies: number) => Promise<Row>>> = {
  sqlite: (copies) => benchSqlite('plain', copies),
  postgres: (copies) => benchPostgres('plain', copies),
  'postgres-xfs': (copies) => benchPostgres('xfs', copies),
  files: benchFiles,
  'sqlite-xfs': (copies) => benchSqlite('xfs', copies),
  'postgres-btrfs': (copies) => benchPostgres('btrfs', copies),
};
const defaultParts = ['sqlite', 'postgres', 'postgres-xfs', 'files'];

export async function benchVolumes(copies: number, names: readonly string[]): Promise<void> {
  const rows: Row[] = [];
  for (const name of names.length === 0 ? defaultParts : names) {
    const part = parts[name];
    if (part === undefined) throw new Error(`${name} is none of ${Object.keys(parts).join(', ')}`);
    const sinceMs = performance.now();
    const row = { part: name, ...(await part(copies)) };
    rows.push(row);
    process.stderr.write(
      `${JSON.stringify(row)} after ${Math.round((performance.now() - sinceMs) / 1_000)} s\n`,
    );
  }
  console.table(rows);
  for (const row of rows) process.stdout.write(`${JSON.stringify(row)}\n`);
}

function benchSqlite(fileSystem: FileSystem, copies: number): Promise<Row> {
  return withTestbed(fileSystem, async (testbed) => {
    const database = sqlite(testbed.cluster.directory, { megabytes: 50, isMapped: false });
    await testbed.deploy(database.command);
    return measurePauses(testbed, database, copies);
  });
}

function benchPostgres(fileSystem: FileSystem, copies: number): Promise<Row> {
  return withTestbed(fileSystem, async (testbed) => {
    const database = postgres(testbed.cluster.directory, {
      scale: 64,
      clients: 4,
      settings: '-c max_wal_size=128MB',
    });
    const stopLoad = database.load();
    try {
      await testbed.deploy(database.command);
      const pauses = await measurePauses(testbed, database, copies);
      return fileSystem === 'plain' ? { ...pauses, ...(await measureDrain(testbed, database)) } : pauses;
    } finally {
      await stopLoad();
    }
  });
}

/** The first copy, which sends everything, is not counted. */
async function measurePauses(testbed: Testbed, database: Database, copies: number): Promise<Row> {
  const volume = testbed.client.volume('db');
  await testbed.cluster.until(
    'the database is under load',
    async () => (await database.committed()) > 0,
    900_000,
  );
  let { status } = await volume.copy();
  const pauses: number[] = [];
  for (let copy = 1; copy <= copies; copy += 1) {
    await sleep(betweenMs);
    ({ status } = await volume.copy());
    pauses.push(Math.round(present(status.pause, 'a copy reports its pause').milliseconds));
    process.stderr.write(`copy ${copy}: paused for ${pauses.at(-1)} ms\n`);
  }
  return {
    sizeMB: Math.round((status.sizeBytes ?? NaN) / 1e6),
    method: status.pause?.method ?? '',
    pauseMedianMs: median(pauses),
    pauseMaxMs: Math.max(...pauses),
    copierMiB: testbed.copierMiB(),
  };
}

/** The gap between the last transaction on the old node and the first on the new one, by the database's own records. */
async function measureDrain(
  { cluster, client }: Testbed,
  database: ReturnType<typeof postgres>,
): Promise<Row> {
  const nodeOf = async (): Promise<string | undefined> => (await client.get('volumes', 'db')).status.node;
  const from = present(await nodeOf(), 'the volume has a node');
  await client.drain(from);
  await cluster.until('the volume has moved', async () => (await nodeOf()) !== from, 900_000);
  const start = 'pg_postmaster_start_time()::timestamp';
  const gap = `min(mtime) filter (where mtime > ${start}) - max(mtime) filter (where mtime < ${start})`;
  const seconds = await cluster.until('the database commits again', async () => {
    return (await database.ask(`select extract(epoch from ${gap}) from pgbench_history`)) || undefined;
  });
  return { drainDowntimeMs: Math.round(seconds * 1_000) };
}

function benchFiles(): Promise<Row> {
  return withTestbed('plain', async ({ cluster, client, deploy, copiers, copierMiB }) => {
    const done = join(cluster.directory, 'filled');
    const source = `const fs = require('fs');
      for (let file = 0; file < ${fileCount}; file += 1) {
        const directory = process.env.ORION_VOLUME_DB + '/' + Math.floor(file / 500);
        if (file % 500 === 0) fs.mkdirSync(directory);
        fs.writeFileSync(directory + '/' + file, '');
      }
      fs.writeFileSync(process.argv[1], '');
      setInterval(() => {}, 1e6);`;
    await deploy([process.execPath, '-e', source, done]);
    await cluster.until('the files exist', () => existsSync(done), 900_000);
    await client.volume('db').copy();
    const pids = [...copiers(), ...cluster.agents.map(({ pid }) => pid)];
    const cpuMs = (): number => pids.reduce((sum, pid) => sum + processorUse(pid).ms, 0);
    const checks: number[] = [];
    for (let check = 0; check < 3; check += 1) {
      const before = cpuMs();
      await client.volume('db').copy();
      checks.push(cpuMs() - before);
    }
    const checkCpuMs = Math.round(median(checks));
    const percentAtDefault = Number((checkCpuMs / policyOf({}).everySeconds / 10).toFixed(1));
    return { checkCpuMs, percentAtDefault, copierMiB: copierMiB() };
  });
}
