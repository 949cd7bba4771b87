// Finds an image on this machine and stores it in the cluster. Sockets come first. The programs cover engines without one at a known
// path, such as Podman without its service, or Docker Desktop.
//
// The engine is the one that CONTAINER_HOST or DOCKER_HOST names, or else the first Docker or Podman that has the image.

import { isOrionError, messageOf, OrionError } from '../../../lib/errors.ts';
import { parseImageName } from '../../../model/services/image-name.ts';
import type { StoredImage } from '../../../model/services/stored-image.ts';
import { engineSockets } from '../../../platform/engine/engine-socket.ts';
import { Engine } from '../../../platform/engine/engine.ts';
import { referencesOf } from '../../../platform/engine/image-references.ts';
import { type BlobUpload, storeImage, storeSavedImage } from '../../../platform/engine/store-image.ts';
import { bulkTool, quickTool, run, streamOutput } from '../../../platform/process/run.ts';

interface LocalEngine {
  readonly name: string;
  readonly isPodman: () => Promise<boolean>;
  /** Rejects if it does not have the image. */
  readonly inspect: (image: string) => Promise<unknown>;
  readonly store: (image: string, upload: BlobUpload) => Promise<StoredImage>;
}

/** Throws NOT_FOUND with the response of each engine, and like `storeSavedImage`. */
export async function storeLocalImage(
  reference: string,
  upload: BlobUpload,
  env: NodeJS.ProcessEnv,
): Promise<StoredImage> {
  const { name, version } = parseImageName(reference);
  const image = `${name}:${version}`; // Without a tag, Docker exports all tags.
  const problems: string[] = [];
  for (const engine of enginesIn(env)) {
    let exact: string;
    try {
      exact = await findIn(engine, image);
    } catch (error) {
      const problem = messageOf(error).trim().split('\n').at(-1) ?? '';
      if (!problem.includes('ENOENT')) problems.push(`\n  ${engine.name}: ${problem}`);
      continue;
    }
    return engine.store(exact, upload).catch((error: unknown) => {
      if (isOrionError(error)) throw error;
      const hint = messageOf(error).includes('ENOSPC') ? '; set TMPDIR to a larger disk' : '';
      throw new OrionError('CONFLICT', `cannot export ${image}: ${messageOf(error)}${hint}`, {
        cause: error,
      });
    });
  }
  throw new OrionError(
    'NOT_FOUND',
    problems.length === 0
      ? 'found no container engine on this machine: install Docker or Podman, or check DOCKER_HOST and CONTAINER_HOST'
      : `no engine on this machine has the image ${image}: build or pull it first${problems.join('')}`,
  );
}

/** The exact reference under which `engine` has `image`. Rejects with the engine's response if there is none. */
async function findIn(engine: LocalEngine, image: string): Promise<string> {
  let failure: unknown = new Error('it is not the name of an image');
  for (const reference of referencesOf(image, await engine.isPodman())) {
    try {
      await engine.inspect(reference);
      return reference;
    } catch (error) {
      failure = error;
    }
  }
  throw failure;
}

function enginesIn(env: NodeJS.ProcessEnv): readonly LocalEngine[] {
  const sockets = engineSockets(env).map(bySocket);
  if (!env['CONTAINER_HOST'] && !env['DOCKER_HOST'])
    return [...sockets, byProgram('docker', env), byProgram('podman', env)];
  return sockets.length > 0 ? sockets : [byProgram(env['CONTAINER_HOST'] ? 'podman' : 'docker', env)];
}

function bySocket(socket: string): LocalEngine {
  const engine = new Engine(() => socket);
  return {
    name: socket,
    isPodman: () => engine.isPodman(),
    inspect: (image) => engine.perform({ path: `/images/${encodeURIComponent(image)}/json` }),
    store: (image, upload) => storeImage(engine, image, upload),
  };
}

const byProgram = (program: string, env: NodeJS.ProcessEnv): LocalEngine => ({
  name: program,
  // Podman also installs itself as `docker`.
  isPodman: async () => /podman/i.test(await run([program, '--version'], { ...quickTool, env })),
  inspect: (image) => run([program, 'image', 'inspect', image], { ...quickTool, env }),
  store: (image, upload) => storeSavedImage(saveImage(program, image, env), upload),
});

async function* saveImage(
  program: string,
  image: string,
  env: NodeJS.ProcessEnv,
): AsyncGenerator<Uint8Array> {
  // Podman opens /dev/stdout, which fails for the socket that Node gives a child. The pipeline hides its status.
  const script = '{ "$0" save "$1" || echo failed >&2; } | cat';
  const errors = yield* streamOutput(['sh', '-c', script, program, image], {
    env,
    timeoutMs: bulkTool.timeoutMs,
  });
  if (errors.endsWith('failed\n')) throw new Error(errors.split('\n').at(-3) ?? `${program} save failed`);
}
