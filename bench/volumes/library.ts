// An app with many idle files beside a busy PostgreSQL: its pauses and the age of its copies, and the space that everyday events take.

import { execFile } from 'node:child_process';
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { present } from '../../src/lib/assert.ts';
import type { VolumeRig } from '../../test/volumes/rig.ts';
import { processorUse } from '../process-use.ts';
import {
  copyTimeOf,
  measureDrain,
  measurePauses,
  onRequest,
  patienceMs,
  postgresIn,
  type Row,
  start,
} from './database.ts';
import { copierMBOf, copiersOf, deploy, withRig } from './testbed.ts';

const execute = promisify(execFile);

/** Files of 4 KiB, so that the costs of each file weigh more than with photos. */
const filler = `const [fs, crypto, [, top, count]] = [require('fs'), require('crypto'), process.argv];
  for (let file = 0; file < count; file += 1) {
    const directory = top + '/' + Math.floor(file / 500);
    if (file % 500 === 0) fs.mkdirSync(directory, { recursive: true });
    fs.writeFileSync(directory + '/' + file + '.jpg', crypto.randomBytes(4096));
  }`;

const ownerOf = async (rig: VolumeRig): Promise<string> =>
  present((await rig.volume('db')).status.node, 'it has a node');

const copy = (rig: VolumeRig): Promise<unknown> => rig.client.volume('db').copy();

export function benchLibrary(files: number, copies: number): Promise<Row> {
  return withRig('plain', async (rig) => {
    const database = postgresIn(rig);
    const row: Record<string, string | number> = {};
    const note = (name: string, value: string | number = Number.NaN): void => {
      row[name] = value;
      process.stderr.write(`${name}: ${value}\n`);
    };
    const photos = async (name: string): Promise<string> =>
      join(rig.dataOf('photos', await ownerOf(rig)), name);
    const underLoad = async (work: () => Promise<void>): Promise<void> => {
      const stopLoad = database.load();
      try {
        await work();
      } finally {
        await stopLoad();
      }
    };
    await underLoad(async () => {
      await start(rig, database);
      note('pauseAloneMs', (await measurePauses(rig, database, copies))['pauseMedianMs']);
    });
    await execute(process.execPath, ['-e', filler, await photos('upload'), String(files)]);
    await copy(rig);
    await underLoad(async () => {
      note('pauseMs', (await measurePauses(rig, database, copies))['pauseMedianMs']);
      await deploy(rig, database.command, {});
      note('oldestCopySeconds', await untilCopied(rig, 2));
      note('copierMB', copierMBOf(rig));
      await deploy(rig, database.command, onRequest);
      const from = await ownerOf(rig);
      note('drainDowntimeMs', await measureDrain(rig, database));
      await rig.client.uncordon(from);
    });
    await database.ask('checkpoint');
    await untilCurrent(rig);
    note('returnPercent', await growthOf(rig, () => failOverAndReturn(rig)));
    note('rolloutPercent', await growthOf(rig, () => rollOut(rig, database.command)));
    note(
      'renamePercent',
      await growthOf(rig, async () => renameSync(await photos('upload'), await photos('library'))),
    );
    note('copierAfterRenameMB', copierMBOf(rig));
    await deploy(rig, ['sleep', 'infinity'], { keepBeforeRollout: 0 });
    note('idleCopiersPercent', await idlePercentOf(rig));
    return row;
  });
}

/** Waits for regular copies, and returns the highest age in seconds that one has reached. */
async function untilCopied(rig: VolumeRig, count: number): Promise<number> {
  let [last, oldestMs] = [await copyTimeOf(rig), 0];
  for (let seen = 0; seen < count; await sleep(250)) {
    const time = await copyTimeOf(rig);
    oldestMs = Math.max(oldestMs, Date.now() - Date.parse(last ?? ''));
    if (Math.abs(Date.parse(time ?? '') - Date.parse(last ?? '')) > 5_000) [last, seen] = [time, seen + 1];
  }
  return Math.round(oldestMs / 1_000);
}

async function untilCurrent(rig: VolumeRig): Promise<void> {
  const isCurrent = async (): Promise<boolean> => {
    const { copies, epoch } = (await rig.volume('photos')).status;
    return copies?.[0]?.epoch === epoch;
  };
  await rig.cluster.until('the holder has the new epoch', isCurrent, patienceMs);
}

/** The space that `event` and the next copy add on both nodes together, in percent of the app's size. */
async function growthOf(rig: VolumeRig, event: () => Promise<void>): Promise<number> {
  const usedBytes = async (): Promise<number> => {
    await copy(rig);
    const directories = rig.cluster.agents.map(({ dataDir }) => join(dataDir, 'volumes'));
    return Number.parseInt(
      (await execute('sh', ['-c', 'du -scB1 "$@" | tail -1', 'sh', ...directories])).stdout,
      10,
    );
  };
  const before = await usedBytes();
  await event();
  const addedBytes = (await usedBytes()) - before;
  const volumes = [await rig.volume('db'), await rig.volume('photos')];
  return Number(
    (
      (100 * addedBytes) /
      volumes.reduce((sum, { status }) => sum + (status.sizeBytes ?? Number.NaN), 0)
    ).toFixed(1),
  );
}

async function rollOut(rig: VolumeRig, command: readonly string[]): Promise<void> {
  await deploy(rig, command, onRequest, { CHANGED: '1' });
  await rig.cluster.until('the new revision runs', async () =>
    (await rig.cluster.running('db')).some(({ spec }) => spec.revision > 1),
  );
  await rig.cluster.until('its data is kept', async () =>
    (await rig.client.volume('photos').history()).entries.some(
      (one) => one.kind === 'kept' && one.reason === 'rollout',
    ),
  );
}

async function failOverAndReturn(rig: VolumeRig): Promise<void> {
  const from = await ownerOf(rig);
  await rig.pullPlug(from);
  await rig.untilDown(from);
  await rig.client.volume('db').failover();
  rig.agent(from).start();
  await untilCurrent(rig);
}

/** Of both copiers, from the end of one check to the end of the next. */
async function idlePercentOf(rig: VolumeRig): Promise<number> {
  await untilCopied(rig, 1);
  const copiers = copiersOf(rig);
  const cpuMs = (): number => copiers.reduce((sum, pid) => sum + processorUse(pid).ms, 0);
  const [sinceMs, before] = [performance.now(), cpuMs()];
  await untilCopied(rig, 1);
  return Number(((100 * (cpuMs() - before)) / (performance.now() - sinceMs)).toFixed(2));
}
