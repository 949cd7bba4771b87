// Copies of volumes in a real cluster: the pauses of busy databases, the downtime of a drain, and the cost of many unchanged files.

import { existsSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { present } from '../../src/lib/assert.ts';
import type { VolumeSpec } from '../../src/model/volumes/spec-schema.ts';
import { type Database, postgres, sqlite } from '../../test/pausing/databases.ts';
import type { VolumeRig } from '../../test/volumes/rig.ts';
import { median } from '../median.ts';
import { processorUse } from '../process-use.ts';
import { copierMBOf, copiersOf, deploy, type FileSystem, withRig } from './testbed.ts';

type Row = Readonly<Record<string, string | number>>;

/** The load between two copies. */
const betweenMs = 2_000;
const fileCount = 500_000;
const patienceMs = 1_800_000;

/** Only requested copies, at the speed of a gigabit network. None is given up, so that a long pause shows. */
const onRequest: VolumeSpec = { everySeconds: 86_400, pauseSeconds: 60, megabytesPerSecond: 110 };

const parts: Readonly<Record<string, (copies: number) => Promise<Row>>> = {
  sqlite: benchSqlite,
  postgres: (copies) => benchPostgres('plain', copies),
  'postgres-xfs': (copies) => benchPostgres('xfs', copies),
  files: benchFiles,
  'postgres-btrfs': (copies) => benchPostgres('btrfs', copies),
};
const defaultParts = ['sqlite', 'postgres', 'postgres-xfs', 'files'];

export async function benchVolumes(copies: number, names: readonly string[]): Promise<void> {
  for (const name of names.length === 0 ? defaultParts : names) {
    const part = parts[name];
    if (part === undefined) throw new Error(`${name} is none of ${Object.keys(parts).join(', ')}`);
    const sinceMs = performance.now();
    const row = await part(copies);
    const seconds = Math.round((performance.now() - sinceMs) / 1_000);
    process.stdout.write(`${JSON.stringify({ part: name, ...row, load: loadavg()[0], seconds })}\n`);
  }
}

function benchSqlite(copies: number): Promise<Row> {
  return withRig('plain', (rig) =>
    measurePauses(rig, sqlite(rig.cluster.directory, { megabytes: 50, isMapped: false }), copies),
  );
}

function benchPostgres(fileSystem: FileSystem, copies: number): Promise<Row> {
  return withRig(fileSystem, async (rig) => {
    const options = { scale: 64, clients: 4, settings: '-c max_wal_size=128MB' };
    const database = postgres(rig.cluster.directory, options);
    const stopLoad = database.load();
    try {
      const pauses = await measurePauses(rig, database, copies);
      if (fileSystem !== 'plain') return pauses;
      return { ...pauses, drainDowntimeMs: await measureDrain(rig, database), copierMB: copierMBOf(rig) };
    } finally {
      await stopLoad();
    }
  });
}

/** Fills the volume before it gets a holder. The first copy, which sends everything, is not measured. */
async function start(
  rig: VolumeRig,
  command: readonly string[],
  spec: VolumeSpec,
  isFilled: () => Promise<boolean> | boolean,
): Promise<void> {
  await deploy(rig, command, { copies: 0 });
  await rig.cluster.until('the volume is filled', isFilled, patienceMs);
  await deploy(rig, command, spec);
  await rig.cluster.until('it has a copy', () => copyTimeOf(rig), patienceMs);
}

const copyTimeOf = async (rig: VolumeRig): Promise<string | undefined> =>
  (await rig.volume('db')).status.copies?.[0]?.time;

async function measurePauses(rig: VolumeRig, database: Database, copies: number): Promise<Row> {
  await start(rig, database.command, onRequest, async () => (await database.committed()) > 0);
  const [sinceMs, before] = [performance.now(), await database.committed()];
  const pauses: number[] = [];
  for (let copy = 1; copy <= copies; copy += 1) {
    await sleep(betweenMs);
    const { status } = await rig.client.volume('db').copy();
    pauses.push(Math.round(present(status.pause, 'a copy reports its pause').milliseconds));
    process.stderr.write(`copy ${copy}: paused for ${pauses.at(-1)} ms\n`);
  }
  const commits = (await database.committed()) - before;
  const { status } = await rig.volume('db');
  return {
    sizeMB: Math.round((status.sizeBytes ?? NaN) / 1e6),
    commitsPerSecond: Math.round((commits * 1_000) / (performance.now() - sinceMs)),
    method: status.pause?.method ?? '',
    pauseMedianMs: median(pauses),
    pauseMaxMs: Math.max(...pauses),
    copierMB: copierMBOf(rig),
  };
}

/** The gap between the last transaction on the old node and the first on the new one, by the database's own records. */
async function measureDrain(rig: VolumeRig, database: ReturnType<typeof postgres>): Promise<number> {
  const nodeOf = async (): Promise<string | undefined> => (await rig.volume('db')).status.node;
  const from = present(await nodeOf(), 'the volume has a node');
  await rig.client.drain(from);
  await rig.cluster.until('the volume has moved', async () => (await nodeOf()) !== from, patienceMs);
  const began = 'pg_postmaster_start_time()::timestamp';
  const gap = `min(mtime) filter (where mtime > ${began}) - max(mtime) filter (where mtime < ${began})`;
  const seconds = await rig.cluster.until('the database commits again', async () => {
    return (await database.ask(`select extract(epoch from ${gap}) from pgbench_history`)) || undefined;
  });
  return Math.round(seconds * 1_000);
}

/** With default settings, from the end of one check to the end of the next. */
function benchFiles(): Promise<Row> {
  return withRig('plain', async (rig) => {
    const done = join(rig.cluster.directory, 'filled');
    const source = `const fs = require('fs');
      for (let file = 0; file < ${fileCount}; file += 1) {
        const directory = process.env.ORION_VOLUME_DB + '/' + Math.floor(file / 500);
        if (file % 500 === 0) fs.mkdirSync(directory);
        fs.writeFileSync(directory + '/' + file, '');
      }
      setTimeout(() => fs.writeFileSync(process.argv[1], ''), 2000); // Younger time stamps are not trusted.
      setInterval(() => {}, 1e6);`;
    await start(rig, [process.execPath, '-e', source, done], {}, () => existsSync(done));
    await rig.client.volume('db').copy();
    const [copiers, agents] = [copiersOf(rig), rig.cluster.agents.map(({ pid }) => pid)];
    const cpuMs = (pids: readonly number[]): number =>
      pids.reduce((sum, pid) => sum + processorUse(pid).ms, 0);
    const before = { atMs: performance.now(), copiers: cpuMs(copiers), agents: cpuMs(agents) };
    const last = await copyTimeOf(rig);
    await rig.cluster.until('the next check', async () => (await copyTimeOf(rig)) !== last, patienceMs);
    const periodMs = performance.now() - before.atMs;
    const percentOf = (ms: number): number => Number(((100 * ms) / periodMs).toFixed(2));
    return {
      periodSeconds: Math.round(periodMs / 1_000),
      copiersPercent: percentOf(cpuMs(copiers) - before.copiers),
      agentsPercent: percentOf(cpuMs(agents) - before.agents),
      copierMB: copierMBOf(rig),
    };
  });
}
