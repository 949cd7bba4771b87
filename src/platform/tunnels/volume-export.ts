// The client's end of the export of a volume (T5 of src/protocol/agent/tunnel.ts).

import { createInterface } from 'node:readline';
import type { Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { Progress } from '../../model/volumes/status-schema.ts';
import { cutSafe } from '../tar/cut-safe.ts';
import type { Tunnel } from './client-tunnel.ts';

export interface ExportOptions {
  readonly onProgress?: ((progress: Progress) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

const progressMs = 200;

/** Does not end `to`. */
export async function receiveExport(
  tunnel: Tunnel,
  to: Writable,
  { onProgress, signal }: ExportOptions,
): Promise<void> {
  createInterface(tunnel.errorOutput).on('line', (line) => onProgress?.(JSON.parse(line) as Progress));
  async function* received(): AsyncGenerator<Buffer, void, undefined> {
    let doneBytes = 0;
    let nextMs = 0;
    for await (const chunk of tunnel.output as AsyncIterable<Buffer>) {
      doneBytes += chunk.length;
      if (performance.now() >= nextMs) {
        nextMs = performance.now() + progressMs;
        onProgress?.({ activity: 'receiving', doneBytes });
      }
      yield chunk;
    }
    await tunnel.ended; // Its error says more than that the archive is cut.
  }
  const close = (): void => tunnel.close();
  signal?.addEventListener('abort', close);
  try {
    await pipeline(cutSafe(received()), to, { end: false, ...(signal !== undefined && { signal }) });
  } catch (error) {
    signal?.throwIfAborted();
    throw error;
  } finally {
    signal?.removeEventListener('abort', close);
    close();
  }
}
