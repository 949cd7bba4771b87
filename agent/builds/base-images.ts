// Brings the base images of a build to the engine, and verifies their ONBUILD triggers (R3 of recipe.ts).

import { text } from 'node:stream/consumers';
import type { ArchiveClient } from '../../src/client/archives.ts';
import { pushedImageName } from '../../src/model/services/image-name.ts';
import { engineNameOf } from '../../src/model/services/stored-image.ts';
import { invalid } from '../../src/platform/engine/dockerfile.ts';
import type { Engine } from '../../src/platform/engine/engine.ts';
import { isPullable, referencesOf } from '../../src/platform/engine/image-references.ts';
import { SavedImage } from '../../src/platform/engine/saved-image.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import type { BuildStart } from '../../src/protocol/agent/builds.ts';
import { nameImage } from '../images/fetch-image.ts';
import { Images, notServed, type Waiting } from '../runtimes/containers/images.ts';
import type { SecretOpening } from '../secrets/opening.ts';
import type { LayerCache } from './layer-cache.ts';
import { buildLimits } from './limits.ts';
import { type Base, isSafeDockerTrigger, isSafeTrigger } from './recipe.ts';

/** A build, as far as its base images need it. */
export interface BaseOptions extends BuildStart {
  readonly directory: string;
  readonly engine: Engine;
  readonly archives: Pick<ArchiveClient, 'read'>;
  readonly secrets: SecretOpening;
  readonly cache: LayerCache;
  readonly onLine: (line: string) => void;
  readonly signal: AbortSignal;
}

/** As for the `image` of a service, a pushed image comes first, then a local build, then a registry. */
export async function obtainBase(name: string, build: BaseOptions): Promise<Base> {
  const { engine, archives, secrets, cache } = build;
  const images = new Images(engine, secrets, cache.owned, archives);
  const base =
    (await fetchPushed(name, images, build)) ??
    (await findLocal(name, images)) ??
    (await pullBase(name, images, build));
  const isSafe = (await engine.isPodman()) ? isSafeTrigger : isSafeDockerTrigger;
  if (!(await triggersOf(base, images, build)).every(isSafe))
    throw invalid(
      name,
      'its ONBUILD instructions use mounts, other images or options of RUN, which builds may not',
    );
  return base;
}

/** Those that no earlier build has verified. Docker would pull an image that a trigger names, also one at `localhost`. */
async function triggersOf({ id }: Base, images: Images, build: BaseOptions): Promise<readonly string[]> {
  if (!(await build.engine.isPodman())) return (await images.find(id))?.Config?.OnBuild ?? [];
  return build.cache.isVerified(id) ? [] : triggersIn(await configOf(id, build));
}

async function fetchPushed(image: string, images: Images, build: BaseOptions): Promise<Base | undefined> {
  const storedImage = build.pushed.find(({ reference }) => reference === pushedImageName(image))?.image;
  if (storedImage === undefined) return undefined;
  const assigned = { ...build.assigned, storedImage, workload: { ...build.assigned.workload, image } };
  const failure = await images.obtain(waitingAs(assigned, build), undefined);
  if (failure !== undefined) throw new Error(failure);
  const { Id } = await images.resolve(assigned, undefined);
  // The engine may have had it under another tag, which a pull could move before the build reads it.
  if (!(await build.engine.isPodman())) await nameImage(build.engine, Id, storedImage);
  return { id: Id, name: engineNameOf(storedImage) };
}

/** On Docker, too, `FROM base` may mean `localhost/base`, as `podman build -t base` names its result. */
async function findLocal(image: string, images: Images): Promise<Base | undefined> {
  const [name] = referencesOf(image, true);
  if (name === undefined || isPullable(name)) return undefined;
  const facts = await images.find(name);
  return facts && { id: facts.Id, name };
}

/** The credentials name no registry, so only one that refuses an anonymous pull gets them. */
async function pullBase(image: string, images: Images, build: BaseOptions): Promise<Base> {
  const { assigned } = build;
  const { credentials, pull } = assigned.workload.container ?? {};
  let isRefused = false;
  const obtain = (using?: string): Promise<string | undefined> => {
    const workload = { ...assigned.workload, image, container: { pull, credentials: using } };
    const waiting = waitingAs({ ...assigned, workload }, build);
    const note = (message: string): void => {
      isRefused ||= notServed.test(message); // With `pull: always`, a refusal is only a note.
      waiting.note(message);
    };
    return images.obtain({ ...waiting, note }, undefined);
  };
  let failure = await obtain();
  if (credentials !== undefined && (isRefused || notServed.test(failure ?? '')))
    failure = await obtain(credentials);
  const found = await images.locate(image);
  if (found === undefined) throw new Error(failure ?? `this node does not have the image ${image}`);
  return { id: found.facts.Id, name: found.reference };
}

const waitingAs = (assigned: Assigned, { signal, onLine }: BaseOptions): Waiting => ({
  assigned,
  isWanted: () => !signal.aborted,
  note: (message) => onLine(`[orion] ${message}`),
  onProgress: () => {},
});

/** Podman shows the triggers only in an export. */
async function configOf(id: string, { engine, directory, signal }: BaseOptions): Promise<string> {
  const saved = await SavedImage.open(directory);
  try {
    const tar = await engine.open({ path: `/images/${id}/get`, timeoutMs: buildLimits.buildMs, signal });
    const { config } = await saved.receive(tar).finally(() => tar.destroy());
    return await text(saved.read(config, 0));
  } finally {
    await saved.close();
  }
}

/** Why not `JSON.parse` of the whole: the engine also reads repeated keys, and ignores their case. */
function triggersIn(config: string): readonly string[] {
  const string = String.raw`"(?:[^"\\]|\\[^])*"`;
  const entries = config.matchAll(
    new RegExp(String.raw`(${string})(?:\s*:\s*(\[(?:${string}|null|[\s,])*\]))?`, 'g'),
  );
  return [...entries].flatMap(([, key = '', list = '[]']) =>
    /^onbuild$/i.test(JSON.parse(key) as string) ? (JSON.parse(list) as string[]) : [],
  );
}
