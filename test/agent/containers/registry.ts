// A registry with one image, on loopback: as much of its protocol as engines need to fetch that.

import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { gzipSync } from 'node:zlib';

interface Blob {
  readonly digest: string;
  readonly data: Buffer;
}

const digestOf = (data: Buffer): string => `sha256:${createHash('sha256').update(data).digest('hex')}`;
const blobOf = (data: Buffer): Blob => ({ digest: digestOf(data), data });

const manifestType = 'application/vnd.docker.distribution.manifest.v2+json';

export class Registry {
  readonly #server: Server;
  readonly #layer: Blob;
  readonly #config: Blob;
  readonly #manifest: Blob;
  /** How often the files of the image were fetched. */
  fetched = 0;
  /** While it does, Docker's classic image store pulls nothing without credentials, not even the public image. */
  asksForLogin = true;

  /** `tar`: files of the image. It is `public/tool:1`, and `private/tool:1` for `user:password`. `served` replaces them, under the same id. */
  static async open(tar: string, served = tar): Promise<Registry> {
    const registry = new Registry(readFileSync(tar), readFileSync(served));
    registry.#server.listen(0, '127.0.0.1');
    await once(registry.#server, 'listening');
    return registry;
  }

  private constructor(files: Buffer, served: Buffer) {
    this.#layer = blobOf(gzipSync(served, { level: 1 }));
    const config = {
      architecture: process.arch === 'x64' ? 'amd64' : process.arch,
      os: 'linux',
      config: { Cmd: ['/bin/echo', 'fetched'] },
      rootfs: { type: 'layers', diff_ids: [digestOf(files)] },
    };
    this.#config = blobOf(Buffer.from(JSON.stringify(config)));
    const entryOf = ({ digest, data }: Blob, mediaType: string): object => ({
      digest,
      size: data.length,
      mediaType,
    });
    const manifest = {
      schemaVersion: 2,
      mediaType: manifestType,
      config: entryOf(this.#config, 'application/vnd.docker.container.image.v1+json'),
      layers: [entryOf(this.#layer, 'application/vnd.docker.image.rootfs.diff.tar.gzip')],
    };
    this.#manifest = blobOf(Buffer.from(JSON.stringify(manifest)));
    this.#server = createServer((request, response) => {
      const { url = '', headers, method } = request;
      const isKnown = headers.authorization === `Basic ${Buffer.from('user:password').toString('base64')}`;
      if (!isKnown && ((url === '/v2/' && this.asksForLogin) || url.includes('/private/'))) {
        response.writeHead(401, { 'www-authenticate': 'Basic realm="test"' }).end();
        return;
      }
      const found = this.#find(url);
      if (found === this.#layer && method === 'GET') this.fetched += 1;
      if (found === undefined) {
        const errors = [{ code: 'MANIFEST_UNKNOWN', message: 'manifest unknown' }];
        response.writeHead(url === '/v2/' ? 200 : 404).end(JSON.stringify({ errors }));
        return;
      }
      response.writeHead(200, {
        'content-type': found === this.#manifest ? manifestType : 'application/octet-stream',
        'content-length': found.data.length,
        'docker-content-digest': found.digest,
      });
      response.end(method === 'HEAD' ? undefined : found.data);
    });
  }

  /** `127.0.0.1:PORT`, with which names of its images begin. */
  get address(): string {
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  close(): void {
    this.#server.closeAllConnections();
    this.#server.close();
  }

  #find(url: string): Blob | undefined {
    if (/^\/v2\/(public|private)\/tool\/manifests\/1$/.test(url)) return this.#manifest;
    return [this.#layer, this.#config, this.#manifest].find(({ digest }) => url.endsWith(digest));
  }
}
