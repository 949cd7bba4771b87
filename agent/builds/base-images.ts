// Brings the base images of a build to the engine, and verifies their ONBUILD triggers (R3 of recipe.ts).

import type { ArchiveClient } from '../../src/client/archives.ts';
import { hash128 } from '../../src/lib/hash.ts';
import { pushedImageName } from '../../src/model/services/image-name.ts';
import { engineNameOf } from '../../src/model/services/stored-image.ts';
import { invalid } from '../../src/platform/engine/dockerfile.ts';
import { type Engine, hasCurrentBuildKit } from '../../src/platform/engine/engine.ts';
import { exactReference, isPullable, referencesOf } from '../../src/platform/engine/image-references.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import type { BuildStart } from '../../src/protocol/agent/builds.ts';
import { fetchImage, nameImage } from '../images/fetch-image.ts';
import type { ImageFacts } from '../runtimes/containers/image-defaults.ts';
import { idOf, isNative } from '../runtimes/containers/image-pins.ts';
import { Images, type Waiting } from '../runtimes/containers/images.ts';
import type { PullFailure } from '../runtimes/containers/pull-failure.ts';
import type { SecretOpening } from '../secrets/opening.ts';
import type { LayerCache } from './layer-cache.ts';
import { podmanTriggersOf } from './podman-triggers.ts';
import { type Base, isSafeDockerTrigger, isSafeTrigger, type WantedBase } from './recipe.ts';

/** A build, as far as its base images need it. */
export interface BaseOptions extends BuildStart {
  readonly engine: Engine;
  readonly archives: Pick<ArchiveClient, 'read'>;
  readonly secrets: SecretOpening;
  readonly cache: LayerCache;
  readonly onLine: (line: string) => void;
  readonly signal: AbortSignal;
}

/** An image in the engine, with its exact reference. */
interface Found {
  readonly reference: string;
  readonly facts: ImageFacts;
}

/** As for the `image` of a service, a pushed image comes first, then a local build, then a registry. */
export async function obtainBase(wanted: WantedBase, build: BaseOptions): Promise<Base> {
  const { engine, archives, secrets, cache, assigned } = build;
  const { image, platform } = wanted;
  const { pull } = assigned.workload.container ?? {};
  const images = new Images(engine, secrets, cache.owned, archives);
  const own = (await fetchPushed(image, images, build)) ?? (await findLocal(image, images));
  const reference = own?.reference ?? exactReference(image) ?? image;
  const usesBuildKit = hasCurrentBuildKit(await engine.kind());
  if (usesBuildKit && platform !== undefined && isPullable(reference) && pull !== 'never')
    return { name: aliasOf(wanted), foreign: { reference, platform, pullsAlways: pull === 'always' } };
  const found = own ?? (await pullBase(wanted, images, build));
  const { facts } = found;
  await verifyTriggers(image, facts, build);
  if (platform !== undefined && !isFor(platform, facts))
    build.onLine(
      `[orion] ${image} is for ${facts.Architecture}, and is used although the Dockerfile names ${platform}`,
    );
  if (!usesBuildKit) return { name: found.reference, facts };
  // BuildKit asks the registry if it doubts the platform of the engine's image. With the digest, it gets the verified one.
  const [digest] = idOf(facts, image).digests;
  if (digest !== undefined && !reference.includes('@') && isPullable(reference))
    return { name: `${reference}@${digest.split('@')[1]}`, facts };
  if (isNative(facts) || isPullable(reference)) return { name: reference, facts };
  return {
    name: aliasOf(wanted),
    facts,
    foreign: { reference, platform: `linux/${facts.Architecture}`, pullsAlways: false },
  };
}

/** The name of an image for another platform. Its own name belongs to the one that this node can run. */
const aliasOf = ({ image, platform }: WantedBase): string =>
  `orion.invalid/base:${hash128(`${image} ${platform}`)}`;

const isFor = (platform: string, { Architecture }: ImageFacts): boolean =>
  platform.split('/')[1] === Architecture;

/** Docker would pull an image that a trigger names, also one at `localhost`. Throws INVALID. */
async function verifyTriggers(image: string, { Id, Config }: ImageFacts, build: BaseOptions): Promise<void> {
  const areSafe = (await build.engine.isPodman())
    ? build.cache.isVerified(Id) ||
      (await podmanTriggersOf(build.engine, Id, build.signal)).every(isSafeTrigger)
    : (Config?.OnBuild ?? []).every(isSafeDockerTrigger);
  if (!areSafe)
    throw invalid(
      image,
      'its ONBUILD instructions use mounts, other images or options of RUN, which builds may not',
    );
}

async function fetchPushed(image: string, images: Images, build: BaseOptions): Promise<Found | undefined> {
  const { engine } = build;
  const storedImage = build.pushed.find(({ reference }) => reference === pushedImageName(image))?.image;
  if (storedImage === undefined) return undefined;
  const assigned = { ...build.assigned, storedImage, workload: { ...build.assigned.workload, image } };
  const failure = await images.obtain(waitingAs(assigned, build), undefined);
  if (failure !== undefined) throw new Error(failure);
  const facts = await images.resolve(assigned, undefined);
  const reference = engineNameOf(storedImage);
  if (await engine.isPodman()) return { reference, facts };
  // The engine may have had it under another tag, which a pull could move before the build reads it.
  await nameImage(engine, facts.Id, reference);
  const isInContainerd = facts.Id !== storedImage.config.digest;
  if (isInContainerd && !(await hasAllLayers(reference, engine)))
    await fetchImage(storedImage, { ...build, isWhole: true, onProgress: () => {} });
  return { reference, facts };
}

/**
 * containerd does not pull a layer that it has unpacked for another image, even in another compression, but needs it to export the
 * result of a build. False if the engine is too old to say.
 */
async function hasAllLayers(reference: string, engine: Engine): Promise<boolean> {
  const { apiMinor = 0 } = await engine.kind();
  const path = `/v1.${apiMinor}/images/${encodeURIComponent(reference)}/json?manifests=1`;
  const { Manifests } = await engine.ask<{ readonly Manifests?: readonly { Available: boolean }[] }>({
    path,
  });
  return Manifests?.[0]?.Available === true;
}

/** On Docker, too, `FROM base` may mean `localhost/base`, as `podman build -t base` names its result. */
async function findLocal(image: string, images: Images): Promise<Found | undefined> {
  const [name] = referencesOf(image, true);
  return name === undefined || isPullable(name) ? undefined : images.locate(name);
}

async function pullBase(wanted: WantedBase, images: Images, build: BaseOptions): Promise<Found> {
  const { image, platform } = wanted;
  const { pull } = build.assigned.workload.container ?? {};
  const named = await images.locate(image);
  const fits = platform === undefined || (named !== undefined && isFor(platform, named.facts));
  const known = fits ? named : await images.locate(aliasOf(wanted));
  if (known !== undefined && (pull !== 'always' || image.includes('@'))) return known;
  if (pull === 'never')
    throw new Error(`this node does not have the image ${image}, and container.pull is never`);
  const failure = await tryPull(wanted, images, build);
  const found = failure === undefined ? await images.locate(image) : known;
  if (found === undefined) throw new Error(failure ?? `this node does not have the image ${image}`);
  if (failure !== undefined) build.onLine(`[orion] ${failure}; it builds on the one that this node has`);
  return fits || failure !== undefined ? found : moveTo(found, aliasOf(wanted), named, build);
}

/** Returns why it failed. The credentials name no registry, so they are sent only after a pull without them has failed. */
async function tryPull(
  { image, platform }: WantedBase,
  images: Images,
  build: BaseOptions,
): Promise<string | undefined> {
  const { assigned, signal } = build;
  const pullWith = (credentials?: string): Promise<PullFailure | undefined> => {
    signal.throwIfAborted();
    const workload = { ...assigned.workload, container: { credentials } };
    return images.pull(waitingAs({ ...assigned, workload }, build), image, platform);
  };
  const { credentials } = assigned.workload.container ?? {};
  const failure = await pullWith();
  if (failure === undefined || failure.isTransient === true || credentials === undefined)
    return failure?.message;
  return (await pullWith(credentials))?.message;
}

/** Moves a pulled image to `alias`, and returns its name to the `previous` image that had it. */
async function moveTo(
  { reference, facts }: Found,
  alias: string,
  previous: Found | undefined,
  { engine, cache }: BaseOptions,
): Promise<Found> {
  if (facts.Id === previous?.facts.Id) return previous;
  const record = await cache.owned.expect();
  await nameImage(engine, facts.Id, alias);
  record({ Id: facts.Id, RepoTags: [alias] });
  if (previous !== undefined && !reference.includes('@'))
    await nameImage(engine, previous.facts.Id, reference);
  else await engine.perform({ method: 'DELETE', path: `/images/${encodeURIComponent(reference)}?noprune=1` });
  return { reference: alias, facts };
}

const waitingAs = (assigned: Assigned, { signal, onLine }: BaseOptions): Waiting => ({
  assigned,
  isWanted: () => !signal.aborted,
  note: (message) => onLine(`[orion] ${message}`),
  onProgress: () => {},
});
