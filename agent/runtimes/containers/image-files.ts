// Copies a path of an image to the node. The engine does it, between two containers that never run: it knows the ids of a rootless
// setup, and confines the links of the image.

import { randomHex } from '../../../src/lib/hash.ts';
import { agentLimits } from '../../limits.ts';
import { type Engine, isStatus } from './engine.ts';

/** Go's mode bit for a symbolic link. */
const linkBit = 2 ** 27;

export interface ImageCopy {
  /** In the image. */
  readonly path: string;
  /** On the node. It gets the copy as one entry. */
  readonly directory: string;
}

export interface Scratch {
  readonly Image: string;
  /** They let the agent find containers that it left behind. */
  readonly Labels: Readonly<Record<string, string>>;
  readonly remove: (container: string) => Promise<void>;
}

/** Does nothing if the image lacks the path. */
export async function copyImagePath(
  engine: Engine,
  { Image, Labels, remove }: Scratch,
  { path, directory }: ImageCopy,
): Promise<void> {
  const containers: string[] = [];
  const create = async (route: string, body: object): Promise<string> => {
    const { Id } = await engine.ask<{ readonly Id: string }>({ method: 'POST', path: route, body });
    containers.push(Id);
    return Id;
  };
  const plain = { Image, Entrypoint: ['true'], Labels };
  try {
    // Podman fills the image's own VOLUMEs only at a start, and would show them empty.
    const source = (await engine.isPodman())
      ? await create('/v4.0.0/libpod/containers/create', {
          image: Image,
          entrypoint: ['true'],
          labels: Labels,
          image_volume_mode: 'ignore',
        })
      : await create('/containers/create', plain);
    const resolved = await resolve(engine, source, path);
    if (resolved === undefined) return;
    const Target = `/orion-${randomHex(8)}`;
    const HostConfig = { Mounts: [{ Type: 'bind', Source: directory, Target }] };
    const sink = await create('/containers/create', { ...plain, HostConfig });
    const timeoutMs = agentLimits.imageAnswerMs;
    const tar = await engine.open({ path: archiveOf(source, resolved), timeoutMs });
    await engine.ask({
      method: 'PUT',
      path: `${archiveOf(sink, Target)}&copyUIDGID=false`, // Keeps the owners of the image.
      data: tar,
      headers: { 'content-type': 'application/x-tar' },
      timeoutMs,
    });
  } finally {
    for (const container of containers) await remove(container);
  }
}

/** Follows a link within the image, as a mount would. Undefined if there is nothing. */
async function resolve(engine: Engine, container: string, path: string): Promise<string | undefined> {
  try {
    const { headers } = (await engine.open({ method: 'HEAD', path: archiveOf(container, path) })).resume();
    const text = Buffer.from(String(headers['x-docker-container-path-stat']), 'base64').toString();
    const { mode, linkTarget } = JSON.parse(text) as { readonly mode: number; readonly linkTarget: string };
    // Both engines give the end of a chain of links.
    return (mode & linkBit) === 0 || linkTarget === path
      ? path
      : await resolve(engine, container, linkTarget);
  } catch (error) {
    if (isStatus(error, 404)) return undefined;
    throw error;
  }
}

const archiveOf = (container: string, path: string): string =>
  `/containers/${container}/archive?path=${encodeURIComponent(path)}`;
