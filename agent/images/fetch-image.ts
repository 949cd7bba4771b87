// Streams a stored image from the peers into the engine, where it gets the name `engineNameOf(image)`.
//
// A node fetches only the layers that it lacks, except with rootless Docker.

import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { isDeepStrictEqual } from 'node:util';
import type { ArchiveClient } from '../../src/client/archives.ts';
import { parseImageName } from '../../src/model/services/image-name.ts';
import { blobsOf, engineNameOf, type StoredImage } from '../../src/model/services/stored-image.ts';
import type { Engine, EngineRequest } from '../../src/platform/engine/engine.ts';
import { parseImageConfig } from '../../src/platform/engine/image-config.ts';
import { blockBytes, encodeHeader, paddedBytes } from '../../src/platform/tar/tar-header.ts';
import { followPull } from '../runtimes/containers/pull-progress.ts';
import { type BlobReader, manifestOf, manifestType, serveImage } from './loopback-registry.ts';

export interface FetchOptions {
  readonly engine: Engine;
  readonly archives: Pick<ArchiveClient, 'read'>;
  readonly signal: AbortSignal;
  /** `bytes`: fetched since the last call. */
  readonly onProgress: (bytes: number) => void;
  /** Also sends the layers that the engine has unpacked for another image. */
  readonly isWhole?: boolean;
}

/** An engine may respond only once it has the whole image. */
const responseMs = 60 * 60_000;

/** Throws the errors of the peers and of the engine. */
export async function fetchImage(image: StoredImage, options: FetchOptions): Promise<void> {
  const ended = new AbortController();
  const signal = AbortSignal.any([options.signal, ended.signal]);
  const read: BlobReader = async function* read(blob) {
    const hash = createHash('sha256');
    try {
      for await (const piece of options.archives.read({ ...blob, signal })) {
        hash.update(piece);
        options.onProgress(piece.length);
        yield piece;
      }
      if (`sha256:${hash.digest('hex')}` !== blob.digest) throw new Error(`${blob.digest} arrived damaged`);
    } catch (error) {
      ended.abort(error);
      throw error;
    }
  };
  try {
    await verifyLayers(image, read);
    await (options.isWhole === true ? load : transfer)(image, read, { ...options, signal });
  } catch (error) {
    ended.signal.throwIfAborted(); // It says more than the engine's "unexpected EOF".
    throw error;
  } finally {
    ended.abort();
  }
}

/** The id of an image covers only its configuration. An engine that does not compare would store other layers under a trusted id. */
async function verifyLayers({ config, layers }: StoredImage, read: BlobReader): Promise<void> {
  const digests = layers.map(({ digest }) => digest);
  if (!isDeepStrictEqual(parseImageConfig(await text(read(config))).layers, digests))
    throw new Error('its layers are not those of its configuration: push it again');
}

async function transfer(image: StoredImage, read: BlobReader, options: FetchOptions): Promise<void> {
  const registry = await serveImage(image, read);
  try {
    return await pull(image, registry.repository, options);
  } catch (error) {
    if (registry.wasReached() || options.signal.aborted) throw error;
  } finally {
    registry.close();
  }
  // Rootless Docker has a loopback of its own, so it gets the whole image.
  return load(image, read, options);
}

function load(image: StoredImage, read: BlobReader, options: FetchOptions): Promise<void> {
  const data = Readable.from(savedImage(image, read, engineNameOf(image)), { objectMode: false });
  return run({ path: '/images/load', data, headers: { 'content-type': 'application/x-tar' } }, options);
}

async function pull(image: StoredImage, repository: string, options: FetchOptions): Promise<void> {
  const { engine } = options;
  const pulled = encodeURIComponent(`${repository}:latest`);
  // Docker allows HTTP on loopback. Podman has that option only in its own API.
  const path = (await engine.isPodman())
    ? `/v4.0.0/libpod/images/pull?reference=${pulled}&tlsVerify=false`
    : `/images/create?fromImage=${pulled}`;
  await run({ path }, options);
  await nameImage(engine, `${repository}:latest`, engineNameOf(image));
  await engine.perform({ method: 'DELETE', path: `/images/${pulled}?noprune=1` });
}

/** Gives the name `tag` to what the engine has under the exact `reference`. */
export async function nameImage(engine: Engine, reference: string, tag: string): Promise<void> {
  const { name, version } = parseImageName(tag);
  const path = `/images/${encodeURIComponent(reference)}/tag?repo=${name}&tag=${version}`;
  await engine.perform({ method: 'POST', path });
}

async function run(request: EngineRequest, { engine, signal, onProgress }: FetchOptions): Promise<void> {
  const response = await engine.open({ ...request, method: 'POST', signal, timeoutMs: responseMs });
  const failure = await followPull(response, () => onProgress(0));
  if (failure !== undefined) throw new Error(failure);
}

const pathOf = ({ digest }: { readonly digest: string }): string => `blobs/${digest.replace(':', '/')}`;

/** In the format of `docker save`. containerd reads its OCI index, and so gives the image the same id as after a pull. */
export async function* savedImage(
  image: StoredImage,
  read: BlobReader,
  tag: string,
): AsyncGenerator<Uint8Array> {
  for (const [path, blob] of new Map(blobsOf(image).map((one) => [pathOf(one), one])))
    yield* tarFile(path, blob.bytes, read(blob));
  const entry = {
    Config: pathOf(image.config),
    RepoTags: [tag],
    Layers: image.layers.map(pathOf),
  };
  const manifest = manifestOf(image);
  const descriptor = {
    mediaType: manifestType,
    digest: `sha256:${createHash('sha256').update(manifest).digest('hex')}`,
    size: manifest.length,
    annotations: { 'io.containerd.image.name': tag },
  };
  const files = {
    [pathOf(descriptor)]: manifest,
    'index.json': JSON.stringify({ schemaVersion: 2, manifests: [descriptor] }),
    'oci-layout': JSON.stringify({ imageLayoutVersion: '1.0.0' }),
    'manifest.json': JSON.stringify([entry]),
  };
  for (const [path, json] of Object.entries(files)) yield* tarFile(path, json.length, [Buffer.from(json)]);
  yield Buffer.alloc(2 * blockBytes);
}

async function* tarFile(
  path: string,
  bytes: number,
  content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  yield encodeHeader({ path, kind: 'file', mode: 0o600, bytes });
  yield* content;
  yield Buffer.alloc(paddedBytes(bytes) - bytes);
}
