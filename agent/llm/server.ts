// Serves `GET /DIGEST` to other nodes, on connections that the transport has authenticated.
// A file is served while it still arrives, so the others keep up with the download, and one of them can resume it if this node dies.

import { type FileHandle, open } from 'node:fs/promises';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { pipeline } from 'node:stream/promises';
import { sleep } from '../../src/lib/until.ts';
import { fileLimits } from './limits.ts';
import type { FileStore } from './store.ts';
import type { Transfer } from './transfer.ts';

interface Files {
  readonly store: FileStore;
  readonly transferOf: (sha256: string) => Transfer | undefined;
  /** Whether the node at the other end may copy the file. */
  readonly mayRead: (socket: Socket, sha256: string) => Promise<boolean>;
}

export const createFileServer = (files: Files): Server =>
  createServer(
    (request, response) => void serve(files, request, response).catch(() => response.destroy()),
  ).setTimeout(fileLimits.idleMs);

async function serve(
  { store, transferOf, mayRead }: Files,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const [, sha256 = ''] = /^\/([0-9a-f]{64})$/.exec(request.url ?? '') ?? [];
  if (sha256 === '' || !(await mayRead(request.socket, sha256))) return void response.writeHead(404).end();
  const isArriving = (): boolean => transferOf(sha256) !== undefined && !response.destroyed;
  while (isArriving() && transferOf(sha256)?.progress === undefined) await sleep(fileLimits.pollMs);
  const progress = store.has(sha256) ? undefined : transferOf(sha256)?.progress;
  if (progress === undefined && !store.has(sha256)) return void response.writeHead(404).end();

  async function* read(
    file: FileHandle,
    start: number,
    end = Infinity,
  ): AsyncGenerator<Buffer, void, undefined> {
    for (let position = start; position < end;) {
      const isWhole = store.has(sha256);
      const { buffer, bytesRead } = await file.read({
        buffer: Buffer.allocUnsafe(fileLimits.bufferBytes),
        position,
      });
      position += bytesRead;
      if (bytesRead > 0) yield buffer.subarray(0, bytesRead);
      else if ((await file.stat()).nlink === 0) throw new Error('the file was discarded');
      else if (isWhole) return;
      else if (isArriving()) await sleep(fileLimits.pollMs);
      else throw new Error('the transfer has ended');
    }
  }

  const file = await open(progress === undefined ? store.pathOf(sha256) : store.partOf(sha256));
  try {
    const total = progress === undefined ? (await file.stat()).size : progress.totalBytes;
    const range = /^bytes=(\d{1,15})-$/.exec(request.headers.range ?? '')?.[1];
    const start = total === undefined ? 0 : Number(range ?? 0);
    if (total === undefined) response.writeHead(200);
    else if (start === 0) response.writeHead(200, { 'content-length': total });
    else if (start >= total) response.writeHead(416);
    else response.writeHead(206, { 'content-range': `bytes ${start}-${total - 1}/${total}` });
    await pipeline(read(file, start, total), response);
  } finally {
    await file.close();
  }
}
