// The node's end of the upload of a named file (T6 of src/protocol/agent/tunnel.ts).

import { addAbortSignal, type Readable } from 'node:stream';
import type { FrameSocket } from '../../src/platform/tunnels/frame-socket.ts';
import type { Transfer } from './transfer.ts';

export interface Upload {
  readonly bytes: number;
  readonly frames: Pick<FrameSocket, 'send'>;
  readonly input: Readable;
}

export async function receiveUpload(transfer: Transfer, { bytes, frames, input }: Upload): Promise<void> {
  async function* chunks(): AsyncGenerator<Buffer, void, undefined> {
    await frames.send('output', String(transfer.offset));
    await frames.send('output');
    yield* addAbortSignal(transfer.signal, input);
  }
  await transfer.append('receiving the upload', { chunks: chunks(), totalBytes: bytes });
  if ((await transfer.finish()) !== transfer.sha256)
    throw new Error('the content does not match its digest; the file may have changed, so try again');
}
