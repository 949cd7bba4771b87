// Sends a volume as a tar file. GNU tar packs a local generation, which does not change, and which no service can reach.

import { Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import { RunError, streamOutput } from '../../../src/platform/process/run.ts';
import type { FrameSocket } from '../../../src/platform/tunnels/frame-socket.ts';
import type { VolumeHost } from '../orders/extension.ts';
import type { Work } from '../replication/jobs.ts';

const tarOptions = [
  '--format=posix',
  '--numeric-owner',
  '--sparse',
  '--xattrs',
  '--acls',
  '--blocking-factor=128',
];
const errorCharsMax = 1_000;

/** Rejects unless all of it was sent. Progress goes to `errorOutput`, as lines of JSON. */
export function exportVolume(
  host: Pick<VolumeHost, 'withGenerations'>,
  volume: VolumeId,
  frames: Pick<FrameSocket, 'send'>,
  signal: AbortSignal,
): Promise<void> {
  const onProgress: Work['onProgress'] = (progress) =>
    void frames.send('errorOutput', `${JSON.stringify(progress)}\n`);
  return host.withGenerations([volume], { signal, onProgress }, async (held, released) => {
    for (const { data } of held) await pack(data, frames, AbortSignal.any([signal, released]));
  });
}

async function pack(
  directory: string,
  frames: Pick<FrameSocket, 'send'>,
  signal: AbortSignal,
): Promise<void> {
  const tar = streamOutput(['tar', '--create', '--file=-', ...tarOptions, '--directory', directory, '.'], {
    env: { PATH: process.env['PATH'] },
    signal,
  });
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
