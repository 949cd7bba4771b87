// The files that processes write next to their source. They follow their service to the directory of the version that starts.
//
// W1. Data moves only after the replicas of the service's other revisions have ended on this node. The replica that waits for that
//     reports `written`, and the leader stops them (S9 of src/server/control/services/rollout-steps.ts).
// W2. Files are linked, then the service leaves the record of the old directory, and then the old names are removed. So the next
//     agent can repeat an interrupted move. A directory that others still use keeps its names.
// W3. Files of the new source win. Those of its build win only if they are code.
// W4. A replica whose directory has data reports `written`, which binds it to this node (src/model/services/binding.ts).

import { relative, resolve } from 'node:path';
import { Readable } from 'node:stream';
import { messageOf } from '../../src/lib/errors.ts';
import { sleep } from '../../src/lib/until.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { KeyedQueue } from '../keyed-queue.ts';
import type { ModuleHost } from '../module.ts';
import { isAttempt } from '../replicas/attempt.ts';
import { failure, type Launch, type ReplicaStep } from '../replicas/step.ts';
import type { Handover } from '../users/handover.ts';
import { type FileOperation, resultAs } from '../users/user-files.ts';
import { sourceLimits } from './limits.ts';
import { dataIn, divide, type Entries, entriesIn, writtenOf } from './listing.ts';
import type { Versions } from './versions.ts';

const pollMs = 50;
/** A leader below this level does not stop the replicas that another waits for (W1). */
const waitingLevel = 6;

export class WrittenFiles {
  readonly #host: ModuleHost;
  readonly #versions: Versions;
  readonly #handover: Handover | undefined;
  readonly #queue = new KeyedQueue();
  /** By id: the replicas that have their files, and no process yet. */
  readonly #starting = new Map<string, Assigned>();
  /** Ids of the replicas that wait for data, or whose directory has some (W4). */
  readonly #writers = new Set<string>();
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(host: ModuleHost, versions: Versions, handover?: Handover) {
    this.#handover = handover;
    this.#host = host;
    this.#versions = versions;
  }

  readonly step: ReplicaStep = {
    name: 'written files',
    run: (launch) =>
      this.#keyOf(launch.replica.assigned) === undefined
        ? undefined
        : this.#provide(launch).catch((error: unknown) =>
            failure('SOURCE_FAILED', `the files that it has written cannot be moved: ${messageOf(error)}`),
          ),
    onStarted: ({ assignmentId }) => {
      this.#watch(); // First, since the supervisor does not list it as running yet.
      this.#starting.delete(assignmentId);
    },
    teardown: (assigned, cause) => {
      this.#starting.delete(assigned.assignmentId);
      if (cause === 'removed') this.#writers.delete(assigned.assignmentId);
      if (cause !== 'startFailed' && this.#keyOf(assigned) !== undefined)
        void this.#inBackground(() => this.#onEnd(assigned));
    },
  };

  /** Call once the replicas are adopted. An agent of the previous release has kept no records for them. */
  start(): void {
    for (const assigned of this.#host.assigned()) {
      const key = this.#keyOf(assigned);
      if (key === undefined || !this.#versions.isComplete({ key }) || this.#versions.hasListing(key))
        continue;
      const runs = this.#host.supervisor().runsOf(assigned.service, undefined);
      const startedAt = runs.find((one) => one.assignmentId === assigned.assignmentId)?.startedAt;
      this.#enter(assigned, key);
      void this.#inBackground(() => this.#versions.listingOf(key, startedAt));
    }
    this.#watch(0);
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
  }

  hasWritten({ assignmentId }: Assigned): boolean {
    return this.#writers.has(assignmentId);
  }

  /** Undefined if the replica runs no program in a version's directory. */
  #keyOf(assigned: Assigned): string | undefined {
    return assigned.workload.runtime === 'static' ? undefined : this.#versions.of(assigned)?.key;
  }

  /** The replicas that may write. */
  get #active(): readonly Assigned[] {
    return [...this.#host.supervisor().running.map(({ assigned }) => assigned), ...this.#starting.values()];
  }

  #activeIn(key: string): readonly Assigned[] {
    return this.#active.filter((one) => this.#keyOf(one) === key);
  }

  async #provide({ replica: { assigned }, isWanted, waitFor }: Launch): Promise<void> {
    const patientUntilMs = performance.now() + sourceLimits.sharersWaitMs;
    const writersIn = (key: string): readonly Assigned[] =>
      this.#awaitedIn(key, assigned, performance.now() < patientUntilMs);
    const untilFree = async (key: string): Promise<void> => {
      while (isWanted() && writersIn(key).length > 0) await sleep(pollMs);
    };
    while (isWanted()) {
      const busy = await this.#queue.take([''], () => this.#tryToProvide(assigned, writersIn));
      if (busy === undefined) return;
      this.#markWriter(assigned); // W1
      await waitFor('the replicas that write to its files to stop', untilFree(busy));
    }
  }

  /** W1. With `countsSharers`, also the replicas of other services that are on their way to the same version. */
  #awaitedIn(key: string, assigned: Assigned, countsSharers: boolean): readonly Assigned[] {
    if (isAttempt(assigned) || (assigned.workload.level ?? 0) < waitingLevel) return [];
    const follows = (service: string): boolean =>
      this.#host
        .assigned()
        .some((one) => one.service === service && this.#keyOf(one) === this.#keyOf(assigned));
    return this.#activeIn(key).filter(({ service, revision }) =>
      service === assigned.service ? revision !== assigned.revision : countsSharers && follows(service),
    );
  }

  /** Returns the key of a directory whose data is still in use, if any. */
  async #tryToProvide(
    assigned: Assigned,
    writersIn: (key: string) => readonly Assigned[],
  ): Promise<string | undefined> {
    const own = this.#keyOf(assigned) ?? '';
    for (const key of this.#versions.keysUsedBy(assigned.service).filter((one) => one !== own)) {
      const isBusy = writersIn(key).length > 0;
      if (isBusy && dataIn(await this.#writtenIn(key)) !== undefined) return key;
      await this.#move(key, assigned);
    }
    this.#enter(assigned, own);
    if (this.#versions.usersOf(own).hasData) this.#writers.add(assigned.assignmentId);
    this.#starting.set(assigned.assignmentId, assigned);
    return undefined;
  }

  /** Hands over what it has written since its successor started, or else looks at its directory a last time. */
  async #onEnd(assigned: Assigned): Promise<void> {
    const key = this.#keyOf(assigned) ?? '';
    if (!this.#versions.usersOf(key).services.includes(assigned.service)) return;
    const others = this.#active.filter(({ service }) => service === assigned.service);
    const successor = others.some((one) => this.#keyOf(one) === key) ? undefined : others[0];
    await (successor === undefined ? this.#lookForData(key) : this.#move(key, successor));
  }

  /** Gives `assigned` the written files of the directory `key` (W2). */
  async #move(key: string, assigned: Assigned): Promise<void> {
    const { service, assignmentId } = assigned;
    const versions = this.#versions;
    const own = this.#keyOf(assigned) ?? '';
    const [from, directory] = [versions.directoryOf({ key }), versions.directoryOf({ key: own })];
    // Before the files are read: a replica that ends meanwhile may have written more.
    const active = this.#activeIn(key);
    const written = await this.#writtenIn(key);
    const hasData = dataIn(written) !== undefined;
    if (written.size > 0 && (await this.#handover?.takeEarlierVersion(assigned, from, { hasData })) === false)
      return;
    const { taken, left, outdated } = divide(written, {
      entries: written.size === 0 ? new Map() : await entriesIn(directory),
      listing: await versions.listingOf(own),
      isInUse: this.#activeIn(own).length > 0,
    });
    await this.#perform(assigned, { kind: 'unlinkFiles', directory }, outdated);
    await this.#perform(assigned, { kind: 'linkFiles', from, directory }, taken);
    this.#enter(assigned, own);
    const dataAmong = (paths: readonly string[]): string | undefined => {
      const chosen = new Set(paths);
      return dataIn(new Map([...written].filter(([path]) => chosen.has(path))));
    };
    if (dataAmong(taken) !== undefined) versions.changeUsers(own, () => ({ hasData: true }));
    const stays = dataAmong(left);
    if (stays !== undefined)
      this.#host.logs.note(
        assignmentId,
        `this version has its own ${stays}; the earlier one stays in ${from}`,
      );
    if (active.some((one) => one.service === service)) return;
    const services = versions.usersOf(key).services.filter((one) => one !== service);
    const isLeft = services.length + active.length === 0;
    versions.changeUsers(key, (before) => ({
      services,
      hasData: stays !== undefined || (before.hasData && !isLeft),
    }));
    if (isLeft) await this.#perform(assigned, { kind: 'unlinkFiles', directory: from }, taken);
  }

  async #perform(assigned: Assigned, operation: FileOperation, paths: readonly string[]): Promise<void> {
    if (paths.length > 0)
      await resultAs(this.#host.machine.userOf(assigned), operation, Readable.from(JSON.stringify(paths)));
  }

  /** Records that the service of `assigned` uses the directory `key`. */
  #enter({ service, workload }: Assigned, key: string): void {
    const paths = [...(workload.files ?? []), ...(workload.usedSecrets?.files ?? [])].map(({ path }) =>
      relative(this.#versions.directoryOf({ key }), resolve(workload.path, path)),
    );
    this.#versions.changeUsers(key, ({ services, given }) => ({
      services: [...new Set([...services, service])],
      given: [...new Set([...given, ...paths])],
      ...(workload.renamed !== undefined && { isPreview: true }),
    }));
  }

  async #writtenIn(key: string): Promise<Entries> {
    const listing = await this.#versions.listingOf(key);
    const entries = await entriesIn(this.#versions.directoryOf({ key }));
    return writtenOf(entries, listing, this.#versions.usersOf(key).given);
  }

  async #lookForData(key: string): Promise<void> {
    if (!this.#versions.usersOf(key).hasData && dataIn(await this.#writtenIn(key)) !== undefined)
      this.#versions.changeUsers(key, () => ({ hasData: true }));
  }

  #markWriter({ assignmentId }: Assigned): void {
    this.#writers.add(assignmentId);
    this.#host.supervisor().reportAgain(assignmentId);
  }

  /** W4. It ends when each running replica is known to write. Large directories are read less often. */
  #watch(afterMs: number = sourceLimits.writtenPollMs): void {
    if (this.#timer !== undefined || this.#isClosed) return;
    const unknown = (): readonly Assigned[] =>
      this.#active.filter(
        (one) => this.#keyOf(one) !== undefined && !isAttempt(one) && !this.hasWritten(one),
      );
    const look = async (): Promise<void> => {
      const startMs = performance.now();
      for (const key of new Set(unknown().flatMap((one) => this.#keyOf(one) ?? []))) {
        await this.#inBackground(() => this.#lookForData(key));
        if (!this.#versions.usersOf(key).hasData) continue;
        for (const one of unknown()) if (this.#keyOf(one) === key) this.#markWriter(one);
      }
      this.#timer = undefined;
      const restMs = (performance.now() - startMs) / sourceLimits.writtenPollShare;
      this.#watch(Math.min(Math.max(sourceLimits.writtenPollMs, restMs), sourceLimits.pruneMs));
    };
    if (unknown().length > 0) this.#timer = setTimeout(() => void look(), afterMs);
  }

  async #inBackground(work: () => Promise<unknown>): Promise<void> {
    try {
      await this.#queue.take([''], () => (this.#isClosed ? undefined : work()));
    } catch (error) {
      this.#host.log({ error: messageOf(error) }, 'cannot follow the files that a service has written');
    }
  }
}
