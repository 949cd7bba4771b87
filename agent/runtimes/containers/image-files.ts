// Copies a directory of an image to the node. The engine does it as for a new volume of its own, in a container that never runs: it
// knows the ids of a rootless setup, and confines the links of the image. Why not its archive API: Podman drops the owners there.

import { randomHex } from '../../../src/lib/hash.ts';
import { type Engine, EngineError, isStatus } from '../../../src/platform/engine/engine.ts';
import { agentLimits } from '../../limits.ts';

/** Go's mode bits. */
const directoryBit = 2 ** 31;
const linkBit = 2 ** 27;

export interface ImageCopy {
  /** In the image. */
  readonly path: string;
  /** An empty directory of the node. It gets the files, the mode and the owner. */
  readonly directory: string;
}

export interface Scratch {
  readonly Image: string;
  /** They let the next agent find a container that this one left behind. */
  readonly Labels: Readonly<Record<string, string>>;
  readonly remove: (container: string) => Promise<void>;
}

/** False if the image lacks the path. Throws if that is not a directory. */
export async function copyImagePath(
  engine: Engine,
  scratch: Scratch,
  { path, directory }: ImageCopy,
): Promise<boolean> {
  const { Image, Labels, remove } = scratch;
  const timeoutMs = agentLimits.imageAnswerMs;
  const withContainer = async <Result>(
    route: string,
    body: object,
    use: (id: string) => Promise<Result>,
  ): Promise<Result> => {
    const { Id } = await engine.ask<{ readonly Id: string }>({
      method: 'POST',
      path: route,
      body,
      timeoutMs,
    });
    try {
      return await use(Id);
    } finally {
      await remove(Id);
    }
  };
  const missingProgram = `/orion-${randomHex(8)}`;
  const plain = { Image, Entrypoint: [missingProgram], Labels };
  const target = await withContainer('/containers/create', plain, (id) => resolve(engine, id, path));
  if (target === undefined) return false;
  // An anonymous volume that is a bind mount. Removing it leaves the files.
  const Options = { type: 'none', o: 'bind', device: directory };
  if (!(await engine.isPodman())) {
    const Mounts = [
      { Type: 'volume', Target: target, VolumeOptions: { DriverConfig: { Name: 'local', Options } } },
    ];
    return withContainer('/containers/create', { ...plain, HostConfig: { Mounts } }, () =>
      Promise.resolve(true),
    );
  }
  const body = {
    image: Image,
    entrypoint: [missingProgram],
    labels: Labels,
    netns: { nsmode: 'none' },
    image_volume_mode: 'ignore',
    volumes: [
      { Dest: target, Options: Object.entries(Options).map(([key, value]) => `volume-opt=${key}=${value}`) },
    ],
  };
  await withContainer('/v4.0.0/libpod/containers/create', body, async (id) => {
    try {
      await engine.perform({ method: 'POST', path: `/v4.0.0/libpod/containers/${id}/init`, timeoutMs });
    } catch (error) {
      // Podman copies when it prepares a start, and looks for the program last.
      if (!(error instanceof EngineError && error.message.includes(missingProgram))) throw error;
    }
  });
  return true;
}

/** The directory that `path` leads to within the image. Undefined if there is nothing. */
async function resolve(engine: Engine, container: string, path: string): Promise<string | undefined> {
  try {
    const route = `/containers/${container}/archive?path=${encodeURIComponent(path)}`;
    const { headers } = (await engine.open({ method: 'HEAD', path: route })).resume();
    const text = Buffer.from(String(headers['x-docker-container-path-stat']), 'base64').toString();
    const { mode, linkTarget } = JSON.parse(text) as { readonly mode: number; readonly linkTarget: string };
    // Both engines give the end of a chain of links. Docker gives the mode of the link, and Podman that of the end.
    if (mode >= directoryBit) return linkTarget || path;
    if ((mode & linkBit) !== 0 && linkTarget !== path) return await resolve(engine, container, linkTarget);
    throw new Error(`${path} is not a directory in its image, so a volume cannot be mounted there`);
  } catch (error) {
    if (isStatus(error, 404)) return undefined;
    throw error;
  }
}
