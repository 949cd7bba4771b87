// The client's end of the export of a volume (T5 of src/protocol/agent/tunnel.ts).

import { createInterface } from 'node:readline';
import type { Progress } from '../../model/volumes/status-schema.ts';
import { cutSafe } from '../tar/cut-safe.ts';
import type { Tunnel } from './client-tunnel.ts';

export interface ExportOptions {
  readonly onProgress?: ((progress: Progress) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

const progressMs = 200;

/** Does not end `to`, nor handle its `error` event. */
export async function receiveExport(
  tunnel: Tunnel,
  to: NodeJS.WritableStream,
  { onProgress, signal }: ExportOptions,
): Promise<void> {
  /** Of the files, and so an estimate for the tar file. */
  let totalBytes: number | undefined;
  createInterface(tunnel.errorOutput).on('line', (line) => {
    const progress = JSON.parse(line) as Progress;
    totalBytes = progress.totalBytes;
    onProgress?.(progress);
  });
  async function* received(): AsyncGenerator<Buffer, void, undefined> {
    let doneBytes = 0;
    let nextMs = 0;
    for await (const chunk of tunnel.output as AsyncIterable<Buffer>) {
      doneBytes += chunk.length;
      if (performance.now() >= nextMs) {
        nextMs = performance.now() + progressMs;
        onProgress?.({ activity: 'receiving', doneBytes, totalBytes });
      }
      yield chunk;
    }
    await tunnel.ended; // Its error says more than that the archive is cut.
  }
  /** Ends the wait for a write, which a stalled reader would prolong for ever. */
  let endWrite: ((error?: unknown) => void) | undefined;
  const close = (): void => {
    tunnel.close();
    endWrite?.(signal?.reason);
  };
  signal?.addEventListener('abort', close);
  try {
    for await (const part of cutSafe(received())) {
      signal?.throwIfAborted();
      await new Promise<void>((resolve, reject) => {
        endWrite = (error) => (error === undefined || error === null ? resolve() : reject(error));
        to.write(part, endWrite);
      });
    }
  } catch (error) {
    signal?.throwIfAborted();
    throw error;
  } finally {
    signal?.removeEventListener('abort', close);
    close();
  }
}
