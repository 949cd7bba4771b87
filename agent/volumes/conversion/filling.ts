// Runs the steps of a conversion, which turns an *original* (a directory, a file or an engine's volume) into
// a volume (src/model/volumes/conversion.ts). It copies the data while the app runs, copies the rest once the
// app has stopped, and stages the result.
//
// An unfinished copy stays in the area `filling` until the volume has data or is deleted, so that the next
// attempt continues it.

import * as fs from 'node:fs';
import { basename, join } from 'node:path';
import { isOrionError, messageOf } from '../../../src/lib/errors.ts';
import type { Log } from '../../../src/lib/log.ts';
import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import type { OriginalSource, VolumeOperation } from '../../../src/model/volumes/status-schema.ts';
import { bulkTool, run } from '../../../src/platform/process/run.ts';
import { syncFileSystem } from '../../file-systems/operations.ts';
import { assertNoWriterIn } from '../files/open-files.ts';
import { assertUnused } from '../history/import-source.ts';
import type { HostPaths } from '../host-paths/host-paths.ts';
import type { VolumeExtension, VolumeHost } from '../orders/extension.ts';
import { stageMove } from '../orders/moved-original.ts';
import type { Task } from '../orders/tasks.ts';
import { dataName } from '../paths.ts';
import type { Work } from '../replication/jobs.ts';
import { checksumOf, seal } from './edits.ts';
import { canMove, findOriginal, type Surroundings } from './originals.ts';
import { readMarks } from './recognition.ts';

interface Options extends Surroundings {
  readonly host: VolumeHost;
  readonly paths: Pick<HostPaths, 'onLastCopy'>;
  readonly log: Log;
}

interface Filling extends Pick<VolumeOperation, 'id'>, NonNullable<VolumeOperation['conversion']> {
  readonly volume: VolumeId;
  readonly source: OriginalSource;
}

export function conversions(options: Options): VolumeExtension {
  const { host, nodeId, log } = options;
  return {
    tasks: ({ volumes }) =>
      volumes.flatMap(({ name, uid, operation }): readonly Task[] => {
        if (operation?.conversion === undefined || operation.to !== nodeId) return [];
        const { id, step, conversion } = operation;
        const filling = { ...conversion, id, volume: { name, uid } };
        const about = { id, volumes: [filling.volume] };
        if (step !== 'finishing')
          return [{ ...about, step: 'preparing', run: (work) => copyWhileRunning(filling, work, options) }];
        const finishing: Task['run'] = async (work) => {
          const generation = { epoch: 1, number: 1, time: await finishAndSeal(filling, work, options) };
          const { source } = filling;
          const marks =
            source.kind === 'path' ? await readMarks(nodeId, source.path, work.signal) : undefined;
          return { [uid]: { ...generation, ...(marks && { marks }) } };
        };
        return [{ ...about, step, run: finishing }];
      }),
    onOrders({ groups }) {
      const { layout } = host;
      const unfinished = layout.entriesOf('filling');
      for (const volume of groups.flatMap(({ volumes }) => volumes)) {
        const { uid, operation, origin } = volume;
        if (operation?.conversion !== undefined || !unfinished.includes(uid)) continue;
        const entry = origin?.kind === 'staged' ? layout.stagedEntryOf(volume, origin.operation) : '';
        if (layout.entriesOf('staged').includes(entry)) continue; // It has yet to be promoted.
        layout
          .discard(layout.pathOf('filling', uid))
          .catch((error: unknown) => log({ error: messageOf(error) }, 'failed to remove data'));
      }
    },
  };
}

async function copyWhileRunning(filling: Filling, work: Work, options: Options): Promise<void> {
  const { path } = await findChecked(filling, options);
  if (filling.isFile !== true && !isMovedByRename(filling, path, options))
    await copyOriginal(filling, { from: path, isFinal: false }, work, options.host);
}

/** Returns the time since which a change of the original is not in the volume. */
async function finishAndSeal(filling: Filling, work: Work, options: Options): Promise<string> {
  await finish(filling, work, options);
  const time = new Date().toISOString();
  if (filling.isMove !== true) {
    const { path } = await findOriginal(filling.source, options);
    const checksum = await checksumOf(path, { ...bulkTool, signal: work.signal });
    seal({ agentDirectory: options.agentDirectory, path, time }, checksum);
  }
  return time;
}

/**
 * Completes and stages the data after the app has stopped. Does nothing if an earlier agent has done that.
 */
async function finish(filling: Filling, work: Work, options: Options): Promise<void> {
  const { host, engine } = options;
  const { layout } = host;
  const entry = layout.stagedEntryOf(filling.volume, filling.id);
  if (fs.existsSync(layout.pathOf('staged', entry))) return;
  const { path, source } = await findChecked(filling, options);
  await assertUnused(source, path, engine);
  if (filling.source.kind === 'path') options.paths.onLastCopy(filling.volume.uid, filling.id);
  await layout.withScratch(async (directory) => {
    if (filling.isFile === true)
      await copyFile(path, join(directory, dataName, mountedNameOf(filling)), work);
    else if (isMovedByRename(filling, path, options)) stageMove(directory, path);
    else {
      // It stays where it is until the commit, so that an attempt after a failure can continue it.
      await copyOriginal(filling, { from: path, isFinal: true }, work, host);
      stageMove(directory, join(layout.pathOf('filling', filling.volume.uid), dataName));
    }
    await assertUnused(source, path, engine);
    await assertNoWriterIn(path); // Its later writes would go to the original.
    await syncFileSystem(directory, work.signal);
    layout.move(directory, 'staged', entry);
  }, layout.sites.forNew(filling.volume.uid));
}

/** Throws a message for the user, also if a file has become a directory or the reverse. */
async function findChecked({ source, isFile }: Filling, options: Options): ReturnType<typeof findOriginal> {
  const found = await findOriginal(source, options);
  const stats = fs.statSync(found.path);
  if (isFile === true ? stats.isFile() : stats.isDirectory()) return found;
  throw new Error(`${found.path} is not a ${isFile === true ? 'file' : 'directory'}`);
}

const isMovedByRename = ({ volume, source, isMove }: Filling, path: string, { host }: Options): boolean =>
  isMove === true &&
  source.kind === 'path' &&
  canMove(path, host.layout.prepare('staged', '', host.layout.sites.forNew(volume.uid)));

/** The name under which the app mounts it, which may be that of a link. */
const mountedNameOf = ({ source }: Filling): string =>
  basename(source.kind === 'docker' ? source.volume : source.path);

async function copyOriginal(
  { volume }: Filling,
  pass: { readonly from: string; readonly isFinal: boolean },
  work: Work,
  host: VolumeHost,
): Promise<void> {
  const directory = host.layout.prepare('filling', volume.uid);
  try {
    await host.run('mirrorTree', { ...pass, directory }, work);
  } catch (error) {
    // The app and the other volumes need the space.
    if (isOrionError(error, 'DISK_FULL')) await host.layout.discard(directory);
    throw error;
  }
}

async function copyFile(from: string, to: string, { signal }: Work): Promise<void> {
  fs.mkdirSync(join(to, '..'), 0o755);
  await run(['cp', '-p', '--', from, to], { ...bulkTool, signal });
}
