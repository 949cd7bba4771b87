// Sends an image in the format of `docker save`, for `orion eject`.
//
// One that the cluster stores comes from the peers: containerd lacks the layers that it had unpacked before, and would leave them out.

import type { Engine } from '../../src/platform/engine/engine.ts';
import type { FrameSocket } from '../../src/platform/tunnels/frame-socket.ts';
import type { ExportedImage } from '../../src/protocol/agent/images.ts';
import { type FetchOptions, nameImage, savedImage } from './fetch-image.ts';

const registryMs = 30_000;
/** An engine may respond only once it has packed the whole image. */
const responseMs = 60 * 60_000;

/** The tag stays in the engine, so Compose finds the image on this node. */
export async function exportImage(
  { engine, archives }: Pick<FetchOptions, 'engine' | 'archives'>,
  { id, tag, served, stored }: ExportedImage,
  frames: Pick<FrameSocket, 'send'>,
  signal: AbortSignal,
): Promise<void> {
  if (stored !== undefined) {
    for await (const piece of savedImage(stored, (blob) => archives.read({ ...blob, signal }), tag))
      if (piece.length > 0) await frames.send('output', Buffer.from(piece)); // An empty frame ends the stream.
    return;
  }
  if (served !== undefined && (await isServed(engine, served, signal))) return;
  await nameImage(engine, id, tag);
  const path = `/images/${encodeURIComponent(tag)}/get`;
  for await (const chunk of await engine.open({ path, signal, timeoutMs: responseMs }))
    await frames.send('output', chunk as Buffer);
}

/** False also if the engine cannot ask. */
const isServed = (engine: Engine, name: string, signal: AbortSignal): Promise<boolean> =>
  engine.perform({ path: `/distribution/${name}/json`, signal, timeoutMs: registryMs }).then(
    () => true,
    () => false,
  );
