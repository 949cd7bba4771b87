// Sends a volume as a tar file. GNU tar packs a local generation, which does not change, and which no service can reach.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import type { FrameSocket } from '../../../src/platform/tunnels/frame-socket.ts';
import { isErrno } from '../../files.ts';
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
  const tar = spawn('tar', ['--create', '--file=-', ...tarOptions, '--directory', directory, '.'], {
    env: { PATH: process.env['PATH'] },
    stdio: ['ignore', 'pipe', 'pipe'],
    signal,
  });
  let errors = '';
  tar.stderr
    .setEncoding('utf8')
    .on('data', (text: string) => (errors = (errors + text).slice(0, errorCharsMax)));
  const send = async (): Promise<void> => {
    for await (const chunk of tar.stdout) await frames.send('output', chunk as Buffer);
  };
  const [[code]] = await Promise.all([once(tar, 'close'), send()]).catch((error: unknown) => {
    throw isErrno(error, 'ENOENT') ? new Error('An export needs GNU tar on the node: install it.') : error;
  });
  if (code !== 0) throw new Error(`An export needs GNU tar, and tar on the node failed: ${errors.trim()}`);
}
