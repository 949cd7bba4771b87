// Measures the pauses of a busy database in the volume `db`, and the downtime of its drain.

import { setTimeout as sleep } from 'node:timers/promises';
import { present } from '../../src/lib/assert.ts';
import type { VolumeSpec } from '../../src/model/volumes/spec-schema.ts';
import { type Database, postgres } from '../../test/pausing/databases.ts';
import type { VolumeRig } from '../../test/volumes/rig.ts';
import { median } from '../median.ts';
import { copierMBOf, deploy } from './testbed.ts';

export type Row = Readonly<Record<string, string | number>>;

/** The load between two copies. */
const betweenMs = 2_000;
export const patienceMs = 1_800_000;

/** Only requested copies, at the speed of a gigabit network. None is given up, so that a long pause shows. */
export const onRequest: VolumeSpec = { everySeconds: 86_400, pauseSeconds: 60, megabytesPerSecond: 110 };

export const postgresIn = (rig: VolumeRig): ReturnType<typeof postgres> =>
  postgres(rig.cluster.directory, { scale: 64, clients: 4, settings: '-c max_wal_size=128MB' });

/** Fills the volume before it gets a holder. The first copy, which sends everything, is not measured. */
export async function start(rig: VolumeRig, database: Database): Promise<void> {
  const { command } = database;
  await deploy(rig, command, { copies: 0 });
  await rig.cluster.until('the volume is filled', async () => (await database.committed()) > 0, patienceMs);
  await deploy(rig, command, onRequest);
  await rig.cluster.until('it has a copy', () => copyTimeOf(rig), patienceMs);
}

export const copyTimeOf = async (rig: VolumeRig): Promise<string | undefined> =>
  (await rig.volume('db')).status.copies?.[0]?.time;

export async function measurePauses(rig: VolumeRig, database: Database, copies: number): Promise<Row> {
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
export async function measureDrain(rig: VolumeRig, database: ReturnType<typeof postgres>): Promise<number> {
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
