// One build on this node: fetches the source and the base images, builds, and stores the image on the peers.

import { rm } from 'node:fs/promises';
import os from 'node:os';
import { join } from 'node:path';
import type { ArchiveClient } from '../../src/client/archives.ts';
import { present } from '../../src/lib/assert.ts';
import { OrionError } from '../../src/lib/errors.ts';
import { MiB } from '../../src/lib/limits.ts';
import type { Workload } from '../../src/model/objects.ts';
import { mayUseLayerCache } from '../../src/model/security/privileges.ts';
import { engineNameOf, type StoredImage } from '../../src/model/services/stored-image.ts';
import { invalid } from '../../src/platform/engine/dockerfile.ts';
import type { Engine } from '../../src/platform/engine/engine.ts';
import { storeImage } from '../../src/platform/engine/store-image.ts';
import { nameImage } from '../images/fetch-image.ts';
import { ownUlimits } from '../runtimes/containers/containers.ts';
import { markOf } from '../runtimes/process/process-table.ts';
import type { SecretOpening } from '../secrets/opening.ts';
import { fetchArchive } from '../sources/fetching.ts';
import { type BaseOptions, obtainBase } from './base-images.ts';
import { runBuildProcess } from './build-process.ts';
import { BuildContext } from './context.ts';
import { shortId } from './layer-cache.ts';
import { buildLimits } from './limits.ts';
import { type Base, recipeOf } from './recipe.ts';

export interface BuildTools {
  /** For the files of builds. */
  readonly directory: string;
  readonly agentId: string;
  readonly engine: Engine;
  readonly archives: Pick<ArchiveClient, 'read' | 'upload'>;
  readonly secrets: SecretOpening;
}

/** Each lane runs one build at a time, so its name serves as the assignment id of that build. No replica has such an id. */
export type Lane = 'build' | 'preview';

type ImageBuild = BuildTools & BaseOptions & { readonly lane: Lane };

const stepsMax = 4_096;

/** Throws INVALID if the Dockerfile or the source is at fault. */
export async function buildImage(build: ImageBuild): Promise<StoredImage> {
  const { directory, engine, archives, secrets, onLine, signal, lane: assignmentId } = build;
  const archive = join(directory, assignmentId === 'build' ? 'source.tar' : 'preview-source.tar');
  try {
    await rm(archive, { force: true });
    const id = await buildFrom(archive, { ...build, assigned: { ...build.assigned, assignmentId } });
    onLine('[orion] storing the image in the cluster');
    const stored = await storeImage(engine, id, (blob) => archives.upload(blob), { directory, signal });
    if (await engine.isPodman()) await nameResult(stored, build);
    return stored;
  } finally {
    secrets.forget(assignmentId);
    await rm(archive, { force: true });
  }
}

/** Storing has verified its layers. Replicas accept it by this name (I1 of images.ts), which must not keep the cache from removing it. */
async function nameResult(stored: StoredImage, { engine, cache }: ImageBuild): Promise<void> {
  const record = await cache.owned.expect();
  await nameImage(engine, stored.config.digest, engineNameOf(stored));
  record({ Id: stored.config.digest, RepoTags: [engineNameOf(stored)] });
}

/** Returns the id of the image. */
async function buildFrom(archive: string, build: ImageBuild): Promise<string> {
  const { engine, assigned, cache, signal } = build;
  const { service, workload } = assigned;
  const source = present(workload.source, 'a build has a source');
  const dockerfile = present(workload.dockerfile, 'a build has a Dockerfile');
  await fetchArchive(source, archive, build);
  const content = await (await BuildContext.open(archive)).textOf(dockerfile.file);
  if (content === undefined) throw invalid(dockerfile.file, 'the source has no such file');
  const usesCache = mayUseLayerCache(workload) && build.isPrivileged !== true;
  const cacheScope = usesCache ? service : `privileged/${service}`;
  const input = { dockerfile, cacheScope, sourceDigest: source.digest, engine: await engine.kind() };
  const obtained = new Map<string, Base>();
  for (const [key, wanted] of recipeOf(content, input).bases)
    obtained.set(key, await obtainBase(wanted, build));
  const bases = [...obtained.values()];
  const recipe = recipeOf(content, { ...input, obtained });
  const used = new Set<string>();
  const onLine = (line: string): void => {
    const [, step] = /--> (?:Using cache )?([\da-f]{11,64})$/.exec(line) ?? [];
    if (step !== undefined && used.size < stepsMax) used.add(shortId(step));
    build.onLine(line);
  };
  const record = await cache.expect(
    service,
    bases.flatMap(({ facts }) => facts?.Id ?? []),
  );
  const opening = build.secrets.writeRequest(assigned);
  const mark = markOf(build.agentId, build.lane);
  const end = await runBuildProcess(
    {
      socket: engine.socket,
      archive,
      dockerfile,
      recipe,
      bases,
      cacheScope,
      credentials: workload.container?.credentials,
      opening,
      mark,
      ulimits: ownUlimits(),
      usesCache,
      memoryBytes: memoryLimitOf(workload),
    },
    onLine,
    signal,
  );
  if ('id' in end) used.add(shortId(end.id));
  await record(used, 'id' in end);
  if ('id' in end) return end.id;
  throw end.isFaultOfNode ? new Error(end.error) : new OrionError('INVALID', end.error + hintFor(end.error));
}

/** In bytes, rounded up to a whole MiB. */
function memoryLimitOf({ resources }: Workload): number {
  const { memoryShare, memoryBytesMin } = buildLimits;
  const bytes = Math.max(os.totalmem() * memoryShare, memoryBytesMin, resources.limits?.memory ?? 0);
  return Math.ceil(bytes / MiB) * MiB;
}

function hintFor(error: string): string {
  if (/checking on sources|not found in build context|failed to compute cache key/.test(error))
    return ' (.gitignore, .dockerignore and .orionignore leave files out of the source)';
  if (/secret.* (not found|required)/.test(error)) return ' (list the secret in dockerfile.secrets)';
  if (/unknown (instruction|flag)|only supports the/i.test(error))
    return ' (the engine may be too old for this syntax, such as heredocs before Docker 23)';
  return '';
}
