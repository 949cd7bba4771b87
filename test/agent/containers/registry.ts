// A registry with one image, on loopback: as much of its protocol as engines need to fetch that.

import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';

interface Descriptor {
  readonly mediaType: string;
  readonly digest: string;
  readonly size: number;
}

interface Blob extends Descriptor {
  readonly data: Buffer;
}

const digestOf = (data: Buffer): string => `sha256:${createHash('sha256').update(data).digest('hex')}`;

const mediaTypes = {
  gzip: {
    index: 'application/vnd.docker.distribution.manifest.list.v2+json',
    manifest: 'application/vnd.docker.distribution.manifest.v2+json',
    config: 'application/vnd.docker.container.image.v1+json',
    layer: 'application/vnd.docker.image.rootfs.diff.tar.gzip',
  },
  zstd: {
    index: 'application/vnd.oci.image.index.v1+json',
    manifest: 'application/vnd.oci.image.manifest.v1+json',
    config: 'application/vnd.oci.image.config.v1+json',
    layer: 'application/vnd.oci.image.layer.v1.tar+zstd',
  },
};

export interface ImageOptions {
  /** A tar file that replaces the files of the image, under the same id. */
  readonly served?: string;
  /** A tar file with the files of a second image under the same name, for linux/s390x. */
  readonly foreign?: string;
  readonly compression?: 'gzip' | 'zstd';
}

export class Registry {
  readonly #server: Server;
  readonly #blobs: Blob[] = [];
  #tagged: Descriptor;
  /** How often an engine has asked for the tag. */
  resolved = 0;
  /** While it is, it responds to requests for the image with 429. */
  isRateLimited = false;
  /** How often the files of the image were fetched. */
  fetched = 0;
  /** While it does, Docker's classic image store pulls nothing without credentials, not even the public image. */
  asksForLogin = true;

  /** `tar`: files of the image. It is `public/tool:1`, and `private/tool:1` for `user:password`. */
  static async open(
    tar: string,
    options: ImageOptions = {},
    port = 0,
    host = '127.0.0.1',
  ): Promise<Registry> {
    const registry = new Registry(tar, options);
    registry.#server.listen(port, host);
    await once(registry.#server, 'listening');
    return registry;
  }

  private constructor(tar: string, options: ImageOptions) {
    const types = mediaTypes[options.compression ?? 'gzip'];
    this.#tagged = this.#addTagged(tar, options);
    this.#server = createServer((request, response) => {
      const { url = '', headers, method } = request;
      const isKnown = headers.authorization === `Basic ${Buffer.from('user:password').toString('base64')}`;
      if (!isKnown && ((url === '/v2/' && this.asksForLogin) || url.includes('/private/'))) {
        response.writeHead(401, { 'www-authenticate': 'Basic realm="test"' }).end();
        return;
      }
      const isTag = /^\/v2\/(public|private)\/tool\/manifests\/1$/.test(url);
      const found = this.#blobs.find(({ digest }) => (isTag ? this.#tagged.digest : url).endsWith(digest));
      if (isTag) this.resolved += 1;
      if (found !== undefined && this.isRateLimited) {
        response.writeHead(429, { 'retry-after': '0' }).end();
        return;
      }
      if (found?.mediaType === types.layer && method === 'GET') this.fetched += 1;
      if (found === undefined) {
        const errors = [{ code: 'MANIFEST_UNKNOWN', message: 'manifest unknown' }];
        response.writeHead(url === '/v2/' ? 200 : 404).end(JSON.stringify({ errors }));
        return;
      }
      response.writeHead(200, {
        'content-type': found.mediaType,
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

  /** Gives the tag an image with the files of `tar`. The earlier one stays, under its digest. */
  moveTag(tar: string): void {
    this.#tagged = this.#addTagged(tar, {});
  }

  close(): void {
    this.#server.closeAllConnections();
    this.#server.close();
  }

  #addTagged(tar: string, { served = tar, foreign, compression = 'gzip' }: ImageOptions): Descriptor {
    const types = mediaTypes[compression];
    const addImage = (
      architecture: string,
      files: string,
      content: string,
    ): Descriptor & { platform: object } => {
      const platform = { architecture, os: 'linux' };
      const config = this.#add(types.config, {
        ...platform,
        config: { Cmd: ['/bin/echo', 'fetched'] },
        rootfs: { type: 'layers', diff_ids: [digestOf(readFileSync(files))] },
        history: [{ created: '2024-01-01T00:00:00Z', created_by: 'tar' }],
      });
      const layer = execFileSync(compression, ['-1'], { input: readFileSync(content), maxBuffer: Infinity });
      const layers = [this.#add(types.layer, layer)];
      return {
        ...this.#add(types.manifest, { schemaVersion: 2, mediaType: types.manifest, config, layers }),
        platform,
      };
    };
    const own = addImage(process.arch === 'x64' ? 'amd64' : process.arch, tar, served);
    if (foreign === undefined) return own;
    const manifests = [own, addImage('s390x', foreign, foreign)];
    return this.#add(types.index, { schemaVersion: 2, mediaType: types.index, manifests });
  }

  #add(mediaType: string, content: Buffer | object): Descriptor {
    const data = Buffer.isBuffer(content) ? content : Buffer.from(JSON.stringify(content));
    const descriptor = { mediaType, digest: digestOf(data), size: data.length };
    this.#blobs.push({ ...descriptor, data });
    return descriptor;
  }
}
