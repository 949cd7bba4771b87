// Pulls images from registries and peers. Replicas that need the same image share one pull, whose progress appears in their logs.
//
// I1. Podman's id covers only the configuration, and older versions do not compare the layers with it. So a developer's registry can
//     serve other layers under any id. An image that is found by its id counts only if it has, or once had, a name from the expected source.
//     Podman refuses to pull the real image while a forged one has its id, so that one never gets such a name.
//     The user must then remove the forged one with `podman rmi`.

import { once } from 'node:events';
import type { Readable } from 'node:stream';
import { messageOf } from '../../../src/lib/errors.ts';
import { parseImageName } from '../../../src/model/services/image-name.ts';
import { type ImageId, imageText, type ReplicaPin } from '../../../src/model/services/image-pin.ts';
import { registryDigestsOf } from '../../../src/model/services/same-image.ts';
import { engineNameOf, type StoredImage } from '../../../src/model/services/stored-image.ts';
import { type Engine, ignoreMissing } from '../../../src/platform/engine/engine.ts';
import {
  exactReference,
  haveSameRepository,
  isPullable,
  referencesOf,
} from '../../../src/platform/engine/image-references.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import { formatBytes } from '../../../src/views/text.ts';
import { whileWanted } from '../../deadline.ts';
import type { FetchOptions } from '../../images/fetch-image.ts';
import { agentLimits } from '../../limits.ts';
import type { SecretOpening } from '../../secrets/opening.ts';
import type { Healthcheck, ImageFacts } from './image-defaults.ts';
import { ImageDisk, type Reserve } from './image-disk.ts';
import { idOf, isNative, pinOf } from './image-pins.ts';
import { explainPull, type PullFailure } from './pull-failure.ts';
import { followPull } from './pull-progress.ts';
import type { PulledImages } from './pulled-images.ts';
import { callWithSecrets } from './secret-call.ts';

/** Podman 4 has these only in its own API. */
interface PodmanFacts {
  readonly Healthcheck?: Healthcheck;
  readonly NamesHistory?: readonly string[] | null;
}

/** A replica that waits for its image. */
export interface Waiting {
  readonly assigned: Assigned;
  readonly isWanted: () => boolean;
  /** Writes a note to its log. */
  readonly note: (text: string) => void;
  /** The engine has reported something about the pull. `amount`, such as `12Mi of 40Mi`, comes every few seconds. */
  readonly onProgress: (amount?: string) => void;
}

interface PullRequest extends Omit<Waiting, 'isWanted'> {
  readonly image: string;
  readonly platform: string | undefined;
  readonly signal: AbortSignal;
  /** Notes the image that has arrived as one that this agent has pulled. */
  readonly record: (image: ImageFacts) => void;
}

interface Pull {
  readonly waiting: Set<Waiting>;
  /** Resolves with why it failed. */
  readonly done: Promise<PullFailure | undefined>;
  readonly cancel: AbortController;
}

/** An image that is too large must not fill the disk under the running services. */
const pullReserve: Reserve = { share: 0.25, bytesMax: 512 * 1024 ** 2 };

export class Images {
  readonly disk: ImageDisk;
  readonly #engine: Engine;
  readonly #secrets: SecretOpening;
  readonly #pulled: PulledImages;
  readonly #archives: FetchOptions['archives'];
  readonly #pulls = new Map<string, Pull>();
  /** By assignment: the image that it runs in place of its tag, until its next pull. */
  readonly #staying = new Map<string, ImageId>();
  /** By assignment: the last pull of its tag. Entries expire after `imageRepullMs`. */
  readonly #lastPulls = new Map<
    string,
    { readonly atMs: number; readonly failure: PullFailure | undefined }
  >();

  constructor(
    engine: Engine,
    secrets: SecretOpening,
    pulled: PulledImages,
    archives: FetchOptions['archives'],
  ) {
    this.disk = new ImageDisk(engine);
    this.#archives = archives;
    this.#pulled = pulled;
    this.#engine = engine;
    this.#secrets = secrets;
  }

  /** Undefined if the node does not have it. Throws EngineError or EngineGone. */
  async find(image: string): Promise<ImageFacts | undefined> {
    return (await this.locate(image))?.facts;
  }

  /** As `find`, with the exact reference under which the engine has it. */
  async locate(
    image: string,
  ): Promise<{ readonly reference: string; readonly facts: ImageFacts } | undefined> {
    for (const reference of referencesOf(image, await this.#engine.isPodman())) {
      const path = `/images/${encodeURIComponent(reference)}/json`;
      const facts = await this.#engine.ask<ImageFacts>({ path }).catch(ignoreMissing);
      if (facts !== undefined && !isOtherVariant(facts, reference)) return { reference, facts };
    }
    return undefined;
  }

  /** The image that `obtain` brought to this node. `last`: see `pinOf`. Throws if it is not there. */
  async resolve(assigned: Assigned, last: ImageId | undefined): Promise<ImageFacts> {
    const { image = '' } = assigned.workload;
    const { storedImage } = assigned;
    const pin = storedImage === undefined ? await this.#pinOf(assigned, last) : undefined;
    const pinned = pin && (await this.#findPinned(assigned, pin, last));
    if (pinned === undefined && pin?.hasRunHere === true) throw new Error(pinnedIsGone(assigned, pin));
    const facts =
      pinned ??
      (await (storedImage ? this.#findStored(storedImage, image, last) : this.#findTag(assigned, last)));
    if (facts === undefined) throw new Error(`this node does not have the image ${image}`);
    if (!(await this.#engine.isPodman())) return facts;
    const { Healthcheck = null } = await this.#podmanFacts(facts);
    return { ...facts, Config: { Healthcheck, ...facts.Config } };
  }

  /** Brings the image of a replica to this node. `last`: see `pinOf`. Returns why that failed. */
  async obtain(replica: Waiting, last: ImageId | undefined): Promise<string | undefined> {
    await this.#pulled.settled;
    const { assignmentId, storedImage, workload } = replica.assigned;
    this.#staying.delete(assignmentId);
    if (storedImage !== undefined) {
      const isHere = (await this.#findStored(storedImage, workload.image ?? '', last)) !== undefined;
      return isHere
        ? undefined
        : (await this.pull(replica, workload.image ?? storedImage.config.digest))?.message;
    }
    const pin = await this.#pinOf(replica.assigned, last);
    return pin === undefined ? this.#obtainTag(replica, last) : this.#obtainPinned(replica, pin, last);
  }

  /** Pins a replica to `image` until its next `obtain`. Undefined ends that. */
  stayWith(assignmentId: string, image: ImageId | undefined): void {
    if (image === undefined) this.#staying.delete(assignmentId);
    else this.#staying.set(assignmentId, image);
  }

  /** The id of the image that has the name `image` on this node, or an empty string. */
  async taggedId(image: string): Promise<string> {
    const found = await this.locate(image);
    if (found !== undefined) this.#pulled.noteTag(found.facts.Id, found.reference);
    return found?.facts.Id ?? '';
  }

  /** The image to which a user has moved the tag of a replica that has not started. A pull for another service is no such request. */
  async movedTagOf(assigned: Assigned, last: ImageId | undefined): Promise<ImageId | undefined> {
    const { knownTag, workload } = assigned;
    const { image = '' } = workload;
    const found = knownTag === undefined || last !== undefined ? undefined : await this.locate(image);
    const isMoved =
      found !== undefined &&
      found.facts.Id !== knownTag &&
      !this.#pulled.hasTagged(found.facts.Id, found.reference);
    return isMoved ? idOf(found.facts, image) : undefined;
  }

  /** As `pinOf`, but a tag that a user has moved overrides the pin. */
  async #pinOf(assigned: Assigned, last: ImageId | undefined): Promise<ReplicaPin | undefined> {
    const staying = this.#staying.get(assigned.assignmentId);
    if (staying !== undefined) return { ...staying, hasRunHere: true };
    return (await this.movedTagOf(assigned, last)) === undefined ? pinOf(assigned, last) : undefined;
  }

  /**
   * After a pull that has failed, the tag may be older than the image that the service has run, so that one comes first. The exception
   * is a local build that a user has replaced: no registry serves the tag, and its image is newer.
   */
  async #findTag(assigned: Assigned, last: ImageId | undefined): Promise<ImageFacts | undefined> {
    const tag = await this.find(assigned.workload.image ?? '');
    const { failure } = this.#lastPulls.get(assigned.assignmentId) ?? {};
    if (tag !== undefined && failure === undefined) return tag;
    const fallback = await this.#findFallback(assigned, last);
    const isRebuilt = failure?.isNotServed === true && createdMsOf(tag) > createdMsOf(fallback);
    return isRebuilt ? tag : (fallback ?? tag);
  }

  /** I1. `last` has been accepted before. */
  async #findById(
    id: string,
    last: ImageId | undefined,
    isExpected: (name: string) => boolean,
  ): Promise<ImageFacts | undefined> {
    const facts = await this.find(id);
    if (facts === undefined || facts.Id === last?.id || !(await this.#engine.isPodman())) return facts;
    const { NamesHistory } = await this.#podmanFacts(facts);
    return [...(facts.RepoTags ?? []), ...(NamesHistory ?? [])].some(isExpected) ? facts : undefined;
  }

  #podmanFacts({ Id }: ImageFacts): Promise<PodmanFacts> {
    return this.#engine.ask<PodmanFacts>({ path: `/v4.0.0/libpod/images/${Id}/json` });
  }

  /** With containerd's image store, ids are not the digests of configurations. `image`: its name in the manifest. */
  async #findStored(
    stored: StoredImage,
    image: string,
    last: ImageId | undefined,
  ): Promise<ImageFacts | undefined> {
    // The node that it was pushed from has it as a local build. The same name in a registry may belong to anyone.
    const isExpected = (name: string): boolean =>
      name === engineNameOf(stored) || (!isPullable(name) && isIn(referencesOf(image, true), name));
    return (await this.#findById(stored.config.digest, last, isExpected)) ?? this.find(engineNameOf(stored));
  }

  async #findPinned(
    assigned: Assigned,
    { id, digests }: ImageId,
    last: ImageId | undefined,
  ): Promise<ImageFacts | undefined> {
    const { image = '' } = assigned.workload;
    // Before 0.4.0, Podman chose the registry of a short name. The digests of such a pin still name it.
    const sources = [...referencesOf(image, true), ...(assigned.pin?.digests ?? [])];
    const isNamedById = [id, id.replace('sha256:', '')].includes(image);
    const exact = await (isNamedById
      ? this.find(id)
      : this.#findById(id, last, (name) => isIn(sources, name)));
    if (exact !== undefined) return exact;
    const found = await Promise.all(digests.map((digest) => this.find(digest)));
    return found.find((facts) => facts !== undefined && isNative(facts));
  }

  async #findFallback(assigned: Assigned, last?: ImageId): Promise<ImageFacts | undefined> {
    const { fallbackImage } = assigned;
    return fallbackImage && this.#findPinned(assigned, last ?? fallbackImage, last);
  }

  async #obtainPinned(
    replica: Waiting,
    pin: ReplicaPin,
    last: ImageId | undefined,
  ): Promise<string | undefined> {
    const { assigned } = replica;
    if ((await this.#findPinned(assigned, pin, last)) !== undefined) return undefined;
    const failures: PullFailure[] = [];
    for (const source of await this.#sourcesOf(assigned, pin)) {
      const failure = await this.pull(replica, source);
      if (!replica.isWanted()) return failure?.message;
      if ((await this.#findPinned(assigned, pin, last)) !== undefined) return undefined;
      const problem = pin.digests.length === 0 ? 'is another version' : 'is for another architecture';
      failures.push(failure ?? { message: `the image ${source} ${problem}` });
    }
    if (!(await this.#mayRunOwnImage(replica, pin, failures)))
      return pinnedIsGone(assigned, pin, failures[0]?.message);
    const { image } = assigned.workload;
    replica.note(`no registry has the pinned image ${imageText(pin)}: it runs ${image} of this node`);
    return this.#obtainTag(replica, last);
  }

  /** The references under which a registry may have the pinned image. One that was loaded from a file has no digests. */
  async #sourcesOf({ workload, needsExactImage }: Assigned, pin: ReplicaPin): Promise<readonly string[]> {
    const { image = '', container } = workload;
    if (container?.pull === 'never') return [];
    if (pin.digests.length > 0 || needsExactImage !== true || pin.hasRunHere === true) return pin.digests;
    return (await this.find(image)) === undefined ? [image] : [];
  }

  /**
   * Whether the tag may run in place of the pinned image, because each node has its own build. With data, an image that has digests is never
   * taken for such a build: its registry may have removed it.
   */
  async #mayRunOwnImage(
    replica: Waiting,
    pin: ReplicaPin,
    failures: readonly PullFailure[],
  ): Promise<boolean> {
    const { workload, needsExactImage } = replica.assigned;
    if (pin.hasRunHere === true) return false;
    if (workload.container?.pull === 'never')
      return needsExactImage !== true || !(await this.#wasPulled(pin));
    return needsExactImage === true
      ? failures.length === 0 && this.#isLocalBuild(replica, failures)
      : failures.length === 0 || this.#isLocalBuild(replica, failures);
  }

  /** Whether its digests show that `image` is no local build, without asking a registry. Podman lists one digest for a build. */
  async #wasPulled(image: ImageId): Promise<boolean> {
    return registryDigestsOf(image).length > ((await this.#engine.isPodman()) ? 1 : 0);
  }

  /**
   * Podman lists digests for local builds, too. It is one if the registry serves neither the pinned image (`failures`) nor the one that has
   * the tag here. A registry that is down proves nothing.
   */
  async #isLocalBuild(replica: Waiting, failures: readonly PullFailure[]): Promise<boolean> {
    const { image = '' } = replica.assigned.workload;
    const own = await this.find(image);
    if (own === undefined || !failures.every(({ isNotServed }) => isNotServed === true)) return false;
    const [digest] = idOf(own, image).digests;
    return digest === undefined || (await this.pull(replica, digest))?.isNotServed === true;
  }

  async #obtainTag(replica: Waiting, last: ImageId | undefined): Promise<string | undefined> {
    const { assignmentId, workload, pullsImage } = replica.assigned;
    const { image = '', container } = workload;
    const found = await this.locate(image);
    const isHere = found !== undefined;
    if (container?.pull === 'never') {
      return isHere ? undefined : `this node does not have the image ${image}, and container.pull is never`;
    }
    if (isHere && !isPullable(found.reference)) return undefined;
    if (isHere && container?.pull !== 'always' && pullsImage !== true) return undefined;
    for (const [id, { atMs }] of this.#lastPulls)
      if (performance.now() - atMs >= agentLimits.imageRepullMs) this.#lastPulls.delete(id);
    if (isHere && this.#lastPulls.has(assignmentId)) return undefined;
    return this.#pullTag(replica, last, isHere);
  }

  /** If the pull fails, the replica starts with its fallback, or else with the tag that the node has (`isHere`). */
  async #pullTag(replica: Waiting, last: ImageId | undefined, isHere: boolean): Promise<string | undefined> {
    const { assigned } = replica;
    const { assignmentId, workload, fallbackImage, needsExactImage, pullsImage } = assigned;
    const failure = await this.pull(replica, workload.image ?? '');
    if (!replica.isWanted()) return failure?.message;
    if (failure !== undefined && (await this.#findFallback(assigned, last)) === undefined) {
      if (!isHere) return failure.message;
      // No registry has either image, so `--pull` can only mean that of the node.
      const isAskedFor = failure.isNotServed === true && pullsImage === true;
      if (fallbackImage !== undefined && needsExactImage === true && !isAskedFor)
        return fallbackIsGone(assigned, fallbackImage, failure);
    }
    this.#lastPulls.set(assignmentId, { atMs: performance.now(), failure });
    if (failure !== undefined) replica.note(`${failure.message}; it starts with the one that this node has`);
    return undefined;
  }

  /** Pulls `image` even if the node has it, or joins the pull that is in flight. The default `platform` is that of the node. */
  async pull(replica: Waiting, image: string, platform?: string): Promise<PullFailure | undefined> {
    const { container, usedSecrets } = replica.assigned.workload;
    const { credentials = '' } = container ?? {};
    const key = JSON.stringify(
      replica.assigned.storedImage ?? [image, platform, credentials, usedSecrets?.versions[credentials]],
    );
    const pull = this.#pulls.get(key) ?? this.#begin(key, replica.assigned, image, platform);
    replica.note(`${pull.waiting.size === 0 ? 'fetches' : 'waits for'} the image ${image}`);
    pull.waiting.add(replica);
    const unneeded = { message: `the image ${image} is not needed any more` };
    try {
      return await whileWanted(replica.isWanted, (unwanted) =>
        Promise.race([pull.done, once(unwanted, 'abort').then(() => unneeded)]),
      );
    } finally {
      pull.waiting.delete(replica);
      if (pull.waiting.size === 0) pull.cancel.abort();
    }
  }

  #begin(key: string, assigned: Assigned, image: string, platform: string | undefined): Pull {
    const waiting = new Set<Waiting>();
    const cancel = new AbortController();
    const note = (text: string): void => {
      for (const one of waiting) one.note(text);
    };
    const onProgress = (amount?: string): void => {
      for (const one of waiting) one.onProgress(amount);
    };
    // An attempt that is aborted may still bring the image, which the next one must not take for the user's.
    const done = this.#pulled
      .expect()
      .then((record) =>
        this.disk.keepingFree(pullReserve, cancel.signal, (signal) => {
          const request = { assigned, image, platform, note, onProgress, signal, record };
          return assigned.storedImage ? this.#fetch(assigned.storedImage, request) : this.#pull(request);
        }),
      )
      .then((failure) => (typeof failure === 'string' ? { message: failure, isTransient: true } : failure));
    const pull = { waiting, done, cancel };
    this.#pulls.set(key, pull);
    const forget = (): void => void (this.#pulls.get(key) === pull && this.#pulls.delete(key));
    cancel.signal.addEventListener('abort', forget);
    void done.then(forget);
    return pull;
  }

  async #fetch(
    stored: StoredImage,
    { image, note, onProgress, signal, record }: PullRequest,
  ): Promise<PullFailure | undefined> {
    let fetched = 0;
    let shown = 0;
    const timer = setInterval(() => {
      note(`fetches the image ${image}: ${formatBytes(fetched)}`);
      if (fetched > shown) onProgress(formatBytes(fetched));
      shown = fetched;
    }, agentLimits.imageNoteMs);
    try {
      const { fetchImage } = await import('../../images/fetch-image.ts');
      await fetchImage(stored, {
        engine: this.#engine,
        archives: this.#archives,
        signal,
        onProgress: (bytes) => {
          fetched += bytes;
          onProgress();
        },
      });
      const facts = await this.#findStored(stored, image, undefined);
      if (facts !== undefined) record(facts);
      note(`has the image ${image} after fetching ${formatBytes(fetched)} from the cluster`);
      return undefined;
    } catch (error) {
      return { message: `the image ${image} cannot be fetched from the cluster: ${messageOf(error)}` };
    } finally {
      clearInterval(timer);
    }
  }

  async #pull(request: PullRequest): Promise<PullFailure | undefined> {
    const { assigned, image, note, onProgress, record } = request;
    const reference = exactReference(image);
    if (reference === undefined)
      return { message: `"${image}" is not the name of an image: write REGISTRY/PATH:TAG` };
    if (!isPullable(reference)) {
      const message = `there is no image ${image} on this node, and no registry is asked for it: build it here, or push it to the cluster`;
      return { message, isNotServed: true };
    }
    const since = performance.now();
    try {
      const response = await this.#ask(reference, request);
      const failure = await followPull(response, onProgress, (amount) => {
        note(`fetches the image ${image}: ${amount}`);
        onProgress(amount);
      });
      if (failure !== undefined) throw new Error(failure);
      const facts = await this.find(reference);
      if (facts !== undefined) record(facts);
      note(`has the image ${image} after ${Math.ceil((performance.now() - since) / 1_000)} s`);
      return undefined;
    } catch (error) {
      return explainPull(error, image, assigned.workload.container?.credentials);
    }
  }

  async #ask(reference: string, { assigned, platform, signal }: PullRequest): Promise<Readable> {
    const { name, version } = parseImageName(reference);
    const query = new URLSearchParams({
      fromImage: name,
      tag: version,
      ...(platform !== undefined && { platform }),
    });
    const path = `/images/create?${query.toString()}`;
    const credentials = assigned.workload.container?.credentials;
    const opening = credentials === undefined ? undefined : this.#secrets.writeRequest(assigned);
    const timeoutMs = agentLimits.imageAnswerMs;
    if (credentials === undefined || opening === undefined)
      return this.#engine.open({ method: 'POST', path, signal, timeoutMs });
    const call = { socket: this.#engine.socket, opening, path: await this.#engine.versioned(path) };
    return callWithSecrets({ kind: 'pull', ...call, credentials, timeoutMs }, signal);
  }
}

const isIn = (repositories: readonly string[], name: string): boolean =>
  repositories.some((one) => haveSameRepository(one, name));

/** By the digest of an index, Podman also finds the image for another platform that a build keeps under a name of its own. */
const isOtherVariant = (facts: ImageFacts, reference: string): boolean =>
  reference.includes('@') && !isNative(facts) && !isIn(facts.RepoDigests ?? [], reference);

/** NaN if it is unknown. */
const createdMsOf = (facts: ImageFacts | undefined): number => Date.parse(facts?.Created ?? '');

function fallbackIsGone(
  { service }: Assigned,
  fallback: ImageId,
  { message, isNotServed }: PullFailure,
): string {
  const problem = `this node lacks ${imageText(fallback)}, which ran last, and its own tag may be older than the data`;
  const hint =
    isNotServed === true ? `: restore it, or run that tag with \`orion restart ${service} --pull\`` : '';
  return `${message}; it waits, because ${problem}${hint}`;
}

function pinnedIsGone(
  { service, workload, needsExactImage }: Assigned,
  pin: ImageId,
  failure?: string,
): string {
  const problem = `this node does not have ${imageText(pin)}, the version of ${workload.image} that this revision runs`;
  const renewal =
    workload.run === undefined ? `\`orion restart ${service} --pull\`` : '`container.pull: always`';
  const risk = needsExactImage === true ? ', which may be older than the data,' : '';
  const hint = `restore it, or run the tag's current version${risk} with ${renewal}`;
  return `${problem}: ${hint}${failure === undefined ? '' : ` (${failure})`}`;
}
