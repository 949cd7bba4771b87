// Sends a volume as a tar file. GNU tar packs a holder's pinned copy, or on the owner a local generation.
//
// The owner packs the volume itself if nothing runs on it, or if a generation does not fit. The export then
// fails unless it has stayed the same.

import { join, normalize, relative } from 'node:path';
import { Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { isOrionError } from '../../../src/lib/errors.ts';
import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import { showsSnapshots, snapshotsName } from '../../../src/platform/fs/zfs-snapshots.ts';
import { RunError, streamOutput } from '../../../src/platform/process/run.ts';
import type { FrameSocket } from '../../../src/platform/tunnels/frame-socket.ts';
import { mountsWithin } from '../../mounts/mount-points.ts';
import { isDirectory } from '../directories.ts';
import type { VolumeHost } from '../orders/extension.ts';
import type { Work } from '../replication/jobs.ts';

const tarOptions = [
  '--format=posix',
  '--numeric-owner',
  '--sparse',
  '--xattrs',
  '--acls',
  '--anchored',
  '--no-wildcards',
  '--blocking-factor=128',
];
const errorCharsMax = 1_000;

/** Rejects unless all of it was sent. Progress goes to `errorOutput`, as lines of JSON. */
export async function exportVolume(
  host: Pick<VolumeHost, 'withGenerations' | 'liveOf' | 'run'>,
  volume: VolumeId,
  frames: Pick<FrameSocket, 'send'>,
  signal: AbortSignal,
  withExcluded = false,
): Promise<void> {
  const onProgress: Work['onProgress'] = (progress) =>
    void frames.send('errorOutput', `${JSON.stringify(progress)}\n`);
  const work = { signal, onProgress };
  const live = host.liveOf(volume);
  const packInPlace = async (): Promise<boolean> => {
    const before = live && (await host.run('fingerprint', live, work));
    if (live === undefined || before === undefined) return false;
    await pack(withExcluded ? { ...live, exclude: [] } : live, frames, signal);
    if ((await host.run('fingerprint', live, work)) === before) return true;
    throw new Error(
      'The volume has changed during the export: stop its services, or give it a copy on another node.',
    );
  };
  if (live?.isUsed === false && (await packInPlace())) return;
  if (withExcluded) throw new Error('No copy has the excluded paths of the volume: stop its services.');
  try {
    await host.withGenerations([volume], { ...work, reader: 'download' }, async (held, released) => {
      for (const { data } of held)
        await pack({ data, exclude: [] }, frames, AbortSignal.any([signal, released]));
    });
  } catch (error) {
    if (!isOrionError(error, 'DISK_FULL') || !(await packInPlace())) throw error;
  }
}

async function pack(
  { data, exclude }: { readonly data: string; readonly exclude: readonly string[] },
  frames: Pick<FrameSocket, 'send'>,
  signal: AbortSignal,
): Promise<void> {
  const snapshots = [data, ...mountsWithin(data)]
    .filter((root) => isDirectory(root) && showsSnapshots(root, snapshotsName))
    .map((root) => relative(data, join(root, snapshotsName)));
  const excluded = [...exclude, ...snapshots].map(
    (path) => `--exclude=.${normalize(`/${path}/`).slice(0, -1)}`,
  );
  const tar = streamOutput(
    ['tar', '--create', '--file=-', ...tarOptions, ...excluded, '--directory', data, '.'],
    {
      env: { PATH: process.env['PATH'] },
      signal,
    },
  );
  const output = new Writable({
    write: (chunk: Buffer, _encoding, done) => void frames.send('output', chunk).then(() => done(), done),
  });
  // The signal also ends the wait for a client that has stopped reading.
  await pipeline(tar, output, { signal }).catch((error: unknown) => {
    if (!(error instanceof RunError)) throw error;
    if (error.kind === 'missing') throw new Error('An export needs GNU tar on the node: install it.');
    throw new Error(
      `An export needs GNU tar, and tar on the node failed: ${error.reason.slice(0, errorCharsMax)}`,
    );
  });
}
