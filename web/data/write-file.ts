// Sends a file into a volume, over a tunnel (src/features/volumes/file-upload.ts).

import { pause } from '../../src/client/pause.ts';
import type { UploadOptions } from '../../src/client/volume.ts';
import { limits } from '../../src/lib/limits.ts';
import { errorIn, tunnelFrames } from '../../src/protocol/agent/tunnel-frames.ts';
import { client } from '../session/session.ts';
import { openSocket } from '../session/socket.ts';

const frameBytes = limits.tunnelFrameBytesMax - 1;
/** A WebSocket has no event for a drained queue. */
const drainPollMs = 10;

interface Writing extends Omit<UploadOptions, 'bytes'> {
  readonly volume: string;
  /** It has no effect once `onProgress` has reported the last byte. Before that, nothing is written. */
  readonly signal?: AbortSignal;
  readonly onProgress?: (sentBytes: number) => void;
}

/** Throws PRECONDITION_FAILED unless the volume has the file that `replaces` names. */
export async function writeFile(
  content: Blob,
  { volume, signal, onProgress, ...file }: Writing,
): Promise<void> {
  const socket = await openSocket(client.volume(volume).uploadPath({ ...file, bytes: content.size }));
  socket.binaryType = 'arraybuffer';
  let isSent = false;
  const send = async (): Promise<void> => {
    for (let at = 0; at < content.size && socket.readyState === WebSocket.OPEN;) {
      const data = await content.slice(at, at + frameBytes).arrayBuffer();
      signal?.throwIfAborted();
      if (socket.bufferedAmount > limits.tunnelQueueBytesMax) await pause(drainPollMs);
      else {
        const frame = new Uint8Array(1 + data.byteLength).fill(tunnelFrames.input, 0, 1);
        frame.set(new Uint8Array(data), 1);
        socket.send(frame);
        at += data.byteLength;
        onProgress?.(at);
      }
    }
    isSent = socket.readyState === WebSocket.OPEN;
  };
  await new Promise<void>((resolve, reject) => {
    socket.addEventListener('open', () => void send().catch(reject));
    socket.addEventListener('message', ({ data }: MessageEvent<ArrayBuffer>) => {
      const [kind] = new Uint8Array(data);
      if (kind === tunnelFrames.exit) resolve();
      if (kind === tunnelFrames.error) reject(errorIn(new TextDecoder().decode(data.slice(1))));
    });
    socket.addEventListener('close', () => {
      const outcome = isSent
        ? 'The file may have been written: check it.'
        : 'Nothing was written: try again.';
      reject(new Error(`The connection to the cluster broke off. ${outcome}`));
    });
  }).finally(() => socket.close());
}
