// Serves one stored image to the local engine, which requests only the layers that it lacks.
// R1. It is read-only, listens on loopback, and exists only during one pull.
// R2. The name of its repository is a secret that only the engine learns, so other local users can read nothing.

import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { pipeline } from 'node:stream/promises';
import { blobsOf, type ImageBlob, type StoredImage } from '../../src/model/services/stored-image.ts';

export type BlobReader = (blob: ImageBlob) => AsyncIterable<Uint8Array>;

export interface LoopbackRegistry {
  /** For a pull, with the tag `latest`. */
  readonly repository: string;
  /** Whether the engine has requested the image. */
  readonly wasReached: () => boolean;
  readonly close: () => void;
}

/** Docker's format, because Podman ignores the HEALTHCHECK of an OCI image. */
export const manifestType = 'application/vnd.docker.distribution.manifest.v2+json';
const connectionsMax = 256;

export async function serveImage(image: StoredImage, read: BlobReader): Promise<LoopbackRegistry> {
  const secret = `orion-${randomBytes(16).toString('hex')}`;
  const manifest = manifestOf(image);
  const digest = `sha256:${createHash('sha256').update(manifest).digest('hex')}`;
  const manifestPaths = new Set(['latest', digest].map((name) => `/v2/${secret}/manifests/${name}`));
  const blobs = new Map(blobsOf(image).map((blob) => [`/v2/${secret}/blobs/${blob.digest}`, blob]));
  let wasReached = false;

  const respond = ({ method, url = '' }: IncomingMessage, response: ServerResponse): void => {
    const blob = blobs.get(url);
    response.setHeader('docker-distribution-api-version', 'registry/2.0');
    if (method !== 'GET' && method !== 'HEAD') response.writeHead(405).end();
    else if (manifestPaths.has(url)) {
      wasReached = true;
      const headers = { 'content-type': manifestType, 'docker-content-digest': digest };
      response.writeHead(200, { ...headers, 'content-length': manifest.length }).end(manifest);
    } else if (blob === undefined) response.writeHead(url === '/v2/' ? 200 : 404).end();
    else {
      response.writeHead(200, { 'content-type': 'application/octet-stream', 'content-length': blob.bytes });
      // The engine reports a response that is cut short.
      pipeline(method === 'GET' ? read(blob) : [], response).catch(() => {});
    }
  };

  const server = createServer(respond).listen(0, '127.0.0.1');
  server.maxConnections = connectionsMax;
  await once(server, 'listening');
  return {
    repository: `127.0.0.1:${(server.address() as AddressInfo).port}/${secret}`,
    wasReached: () => wasReached,
    close: () => server.close().closeAllConnections(),
  };
}

const descriptorOf = (mediaType: string, { digest, bytes }: ImageBlob): object => ({
  mediaType,
  size: bytes,
  digest,
});

export const manifestOf = ({ config, layers }: StoredImage): string =>
  JSON.stringify({
    schemaVersion: 2,
    mediaType: manifestType,
    config: descriptorOf('application/vnd.docker.container.image.v1+json', config),
    layers: layers.map((layer) => descriptorOf('application/vnd.docker.image.rootfs.diff.tar', layer)),
  });
