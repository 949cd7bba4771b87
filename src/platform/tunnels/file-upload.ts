// The client's end of the upload of a named file (T6 of src/protocol/agent/tunnel.ts), or of a file of a volume.

import { text } from 'node:stream/consumers';
import { isOrionError } from '../../lib/errors.ts';
import { errorIn } from '../../protocol/agent/tunnel-frames.ts';
import type { Tunnel } from './client-tunnel.ts';
import { writeTo } from './frame-socket.ts';

export interface UploadedFile {
  readonly sha256: string;
  readonly bytes: number;
  /** The content from `offset` on. Not called if a node has the file. */
  readonly read: (offset: number) => AsyncIterable<Buffer>;
}

export async function sendFile(tunnel: Tunnel, { read }: UploadedFile): Promise<void> {
  try {
    const offset = await text(tunnel.output);
    if (offset !== '') await sendInput(tunnel, read(Number(offset)));
    await tunnel.ended;
  } finally {
    tunnel.close();
  }
}

export type Content = Iterable<Buffer> | AsyncIterable<Buffer>;

export async function sendVolumeFile(tunnel: Tunnel, content: Content): Promise<void> {
  try {
    await sendInput(tunnel, content);
    await tunnel.ended;
  } catch (error) {
    throw isOrionError(error, 'INVALID') ? errorIn(error.message) : error;
  } finally {
    tunnel.close();
  }
}

async function sendInput({ input }: Tunnel, content: Content): Promise<void> {
  for await (const chunk of content) {
    if (input.destroyed) break;
    await writeTo(input, chunk);
  }
  input.end();
}
