// Provides a replica's source version before it starts. Owns the versions on this node, and the jobs that fetch and build them.
//
// S1. Replicas of one version share its directory and its job.
// S2. A job is aborted when no replica waits for it, or the agent stops.
// S3. A version that is present needs no peer.
// S4. Unused versions are kept for a while, so that `orion rollout undo` needs no build. They are evicted when space is needed.

import { once } from 'node:events';
import { createReadStream, mkdirSync, rmSync, statSync } from 'node:fs';
import { isErrno, messageOf } from '../../src/lib/errors.ts';
import { sleep } from '../../src/lib/until.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { whileWanted } from '../deadline.ts';
import { buildVariable, endLeft } from '../hooks/left-programs.ts';
import type { Lifecycle } from '../lifecycle.ts';
import type { ModuleHost } from '../module.ts';
import type { Handover } from '../users/handover.ts';
import { giveDirectory } from '../users/ownership.ts';
import { resultAs } from '../users/user-files.ts';
import { runBuild } from './building.ts';
import { diskFull, freeBytesIn, withinFreeSpace } from './disk-space.ts';
import { fetchArchive } from './fetching.ts';
import { sourceLimits } from './limits.ts';
import { entriesIn } from './listing.ts';
import { type Version, Versions } from './versions.ts';
import { WrittenFiles } from './written-files.ts';

interface Job {
  readonly version: Version;
  /** Resolves with the reason of a failure, or undefined. */
  readonly end: Promise<string | undefined>;
  readonly unwanted: AbortController;
  /** The progress listeners of the waiting replicas. */
  readonly waiting: Set<() => void>;
}

/** Interval for checking whether a queued job may start. */
const pollMs = 100;
/** The progress of a download or build shows in the sizes of the files that it writes. */
const growthPollMs = 500;

export class Sources implements Lifecycle {
  readonly written: WrittenFiles;
  readonly #host: ModuleHost;
  readonly #versions: Versions;
  /** By key. */
  readonly #jobs = new Map<string, Job>();
  readonly #closing = new AbortController();
  /** Keys of the jobs that are not queued. */
  readonly #working = new Set<string>();
  #timer: NodeJS.Timeout | undefined;

  constructor(host: ModuleHost, handover?: Handover) {
    this.#host = host;
    this.#versions = new Versions(host.directory, host.log);
    this.written = new WrittenFiles(host, this.#versions, handover);
    endLeft(host.agentId, `${buildVariable}=`);
  }

  /** Call once `assigned` returns the adopted replicas. */
  start(): void {
    this.written.start();
    this.#versions.settleAll();
    void this.#prune();
    this.#timer = setInterval(() => void this.#prune(), sourceLimits.pruneMs);
  }

  /** Aborts all jobs (S2). */
  close(): void {
    clearInterval(this.#timer);
    this.#closing.abort();
    this.written.close();
  }

  /**
   * Resolves with undefined when the replica's files are ready or it is no longer wanted, otherwise with the reason of the
   * failure. `onProgress` is called when bytes arrive, or the build writes output.
   */
  async prepare(
    assigned: Assigned,
    isWanted: () => boolean,
    onProgress = (): void => {},
  ): Promise<string | undefined> {
    const version = this.#versions.of(assigned);
    if (version === undefined) return undefined;
    while (isWanted()) {
      if (this.#versions.isComplete(version)) {
        this.#versions.use(version);
        return undefined;
      }
      const known = this.#jobs.get(version.key);
      if (known?.unwanted.signal.aborted === true) {
        await known.end;
        continue;
      }
      if (known !== undefined) {
        this.#host.logs.note(assigned.assignmentId, 'waiting for another replica to prepare the files'); // S1
      }
      return this.#waitFor(known ?? this.#begin(version, assigned), isWanted, onProgress);
    }
    return undefined;
  }

  async #waitFor(job: Job, isWanted: () => boolean, onProgress: () => void): Promise<string | undefined> {
    job.waiting.add(onProgress);
    try {
      return await whileWanted(isWanted, (unwanted) =>
        Promise.race([job.end, once(unwanted, 'abort').then(() => undefined)]),
      );
    } finally {
      job.waiting.delete(onProgress);
      if (job.waiting.size === 0) job.unwanted.abort();
    }
  }

  #begin(version: Version, assigned: Assigned): Job {
    const unwanted = new AbortController();
    const signal = AbortSignal.any([unwanted.signal, this.#closing.signal]);
    const end = this.#make(version, assigned, signal).finally(() => this.#jobs.delete(version.key));
    const job = { version, end, unwanted, waiting: new Set<() => void>() };
    this.#jobs.set(version.key, job);
    return job;
  }

  async #make(version: Version, assigned: Assigned, signal: AbortSignal): Promise<string | undefined> {
    const { directory } = this.#versions;
    const archive = this.#versions.archiveOf(version);
    try {
      while (this.#working.size >= sourceLimits.preparedMax) await sleep(pollMs, { signal });
    } catch {
      return undefined;
    }
    this.#working.add(version.key);
    const files = [archive, this.#host.logs.pathOf(assigned.assignmentId)];
    const endWatch = watchGrowth(files, () => this.#reportProgress(version));
    try {
      await this.#versions.reset(version);
      const bytes = version.source.bytes * 2; // The archive and its content.
      await this.#freeUpSpace(bytes);
      const within = { directory, signal, problem: diskFull(directory, bytes) };
      const problem = await withinFreeSpace(within, (ending) => this.#fill(version, assigned, ending));
      if (problem === undefined) {
        this.#versions.complete(version);
        void this.#prune();
        return undefined;
      }
      await this.#versions.remove(version);
      return problem;
    } catch (error) {
      const isFull = isErrno(error, 'ENOSPC', 'EDQUOT', 'DISK_FULL');
      if (isFull) rmSync(archive, { force: true });
      await this.#versions.reset(version).catch(() => {});
      const why = isFull ? diskFull(directory, version.source.bytes * 2) : error;
      return `the files of this service cannot be prepared: ${messageOf(why)}`;
    } finally {
      endWatch();
      this.#working.delete(version.key);
    }
  }

  /** Queued jobs advance with the running ones. */
  #reportProgress(version: Version): void {
    for (const [key, { waiting }] of this.#jobs) {
      if (key === version.key || !this.#working.has(key)) for (const onProgress of waiting) onProgress();
    }
  }

  /** Returns why the build failed, or undefined. Other errors reject. */
  async #fill(version: Version, assigned: Assigned, signal: AbortSignal): Promise<string | undefined> {
    const { archives, logs } = this.#host;
    const { source, build, key } = version;
    const archive = this.#versions.archiveOf(version);
    const versionDirectory = this.#versions.directoryOf(version);
    const note = (text: string): void => logs.note(assigned.assignmentId, text);
    note(`fetching its files (${Math.ceil(source.bytes / 1024)}Ki)`);
    await fetchArchive(source, archive, { archives, signal });
    const user = this.#host.machine.userOf(assigned);
    if (user === undefined) mkdirSync(versionDirectory, { mode: 0o755 });
    else giveDirectory(versionDirectory, user, 0o700);
    const limits = { bytesMax: source.bytes, entriesMax: sourceLimits.entriesMax };
    await resultAs(
      user,
      { kind: 'unpack', directory: versionDirectory, limits },
      createReadStream(archive, { signal }),
    );
    const unpacked = await entriesIn(versionDirectory);
    if (build === undefined) {
      this.#versions.writeListing(key, unpacked);
      return undefined;
    }
    note(`building: ${build}`);
    const startMs = performance.now();
    const logFile = logs.pathOf(assigned.assignmentId);
    const problem = await runBuild({
      ...this.#host,
      assigned,
      build,
      key,
      versionDirectory,
      logFile,
      signal,
    });
    const seconds = Math.round((performance.now() - startMs) / 100) / 10;
    if (!signal.aborted)
      note(`the build ${problem === undefined ? 'is done' : 'has failed'} after ${seconds} s`);
    if (problem === undefined) this.#versions.writeListing(key, await entriesIn(versionDirectory), unpacked);
    return problem;
  }

  /** Evicts unused versions until `bytes` are free (S4). Throws DISK_FULL. */
  async #freeUpSpace(bytes: number): Promise<void> {
    const { directory } = this.#versions;
    while ((await freeBytesIn(directory)) < bytes) {
      const oldest = this.#unused.at(-1);
      if (oldest === undefined) throw diskFull(directory, bytes);
      await this.#versions.remove(oldest);
    }
  }

  /** Versions that replicas use or wait for. */
  get #needed(): readonly Version[] {
    const ofReplicas = this.#host.assigned().flatMap((assigned) => this.#versions.of(assigned) ?? []);
    return [...ofReplicas, ...[...this.#jobs.values()].map(({ version }) => version)];
  }

  /** Removable versions, most recently used first. */
  get #unused(): Versions['kept'] {
    const needed = new Set([...this.#needed.map(({ key }) => key), ...this.#versions.keysWithData]);
    return this.#versions.kept.filter(({ key }) => !needed.has(key)).toSorted((a, b) => b.usedMs - a.usedMs);
  }

  /** Removes the unused versions beyond those that are kept for an undo (S4). */
  async #prune(): Promise<void> {
    try {
      for (const version of this.#needed) this.#versions.use(version);
      await this.#versions.clear(this.#needed);
      for (let surplus = this.#surplus; surplus !== undefined; surplus = this.#surplus) {
        await this.#versions.remove(surplus);
      }
    } catch (error) {
      this.#host.log({ error: messageOf(error) }, 'cannot remove unused service files');
    }
  }

  /** The next one to remove, if the unused ones are too many or too large. */
  get #surplus(): Versions['kept'][number] | undefined {
    const unused = this.#unused;
    const bytes = unused.reduce((sum, one) => sum + one.bytes, 0);
    const isTooMuch = unused.length > sourceLimits.keptMax || bytes > sourceLimits.keptBytesMax;
    return isTooMuch ? unused.at(-1) : undefined;
  }
}

/** Calls `onGrowth` whenever one of `files` has changed its size, until the returned function is called. */
function watchGrowth(files: readonly string[], onGrowth: () => void): () => void {
  const sizes = (): string => files.map(sizeOf).join();
  let last = sizes();
  const timer = setInterval(() => {
    const now = sizes();
    if (now !== last) onGrowth();
    last = now;
  }, growthPollMs);
  return () => clearInterval(timer);
}

function sizeOf(file: string): number {
  try {
    return statSync(file).size;
  } catch {
    return 0;
  }
}
