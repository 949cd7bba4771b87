// A peer that has archives and nothing else, and that a test may let down.

import { createHash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { Source } from '../../src/model/services/source-schema.ts';
import { packDirectory } from '../../src/platform/tar/tar.ts';
import { temporaryDirectory } from './rig.ts';

export class ArchivePeer {
  url = '';
  /** Offsets that were asked for. */
  readonly asked: number[] = [];
  /** How it answers; by default it sends what was asked for. */
  answer = (response: ServerResponse, content: Buffer): void => void response.end(content);
  readonly #archives = new Map<string, Buffer>();
  readonly #server = createServer((request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://peer');
    const content = this.#archives.get(pathname);
    const offset = Number(searchParams.get('offset'));
    if (content === undefined) {
      response.writeHead(404).end();
      return;
    }
    this.asked.push(offset);
    this.answer(response, content.subarray(offset));
  });

  static async open(): Promise<ArchivePeer> {
    const peer = new ArchivePeer();
    await new Promise<void>((resolve) => peer.#server.listen(0, '127.0.0.1', resolve));
    peer.url = `http://127.0.0.1:${(peer.#server.address() as AddressInfo).port}`;
    onTestFinished(() => peer.close());
    return peer;
  }

  /** Packs files by their paths. */
  async take(files: Readonly<Record<string, string>>): Promise<Source> {
    const directory = temporaryDirectory();
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(directory, path)), { recursive: true });
      writeFileSync(join(directory, path), text);
    }
    const packed = await packDirectory(directory, { entriesMax: 1_000 });
    const pieces: Uint8Array[] = [];
    for await (const piece of packed.read()) pieces.push(Uint8Array.from(piece));
    const content = Buffer.concat(pieces);
    const digest = `sha256:${createHash('sha256').update(content).digest('hex')}`;
    this.#archives.set(`/api/archives/${digest}/content`, content);
    return { digest, bytes: content.length };
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }
}
