// Maintains the archives of one peer. Runs on every peer.
//
// K1. The controller copies each archive that the state refers to, and raises an alarm if one stays missing.
// K2. A learner may become a voter only after it has reported all archives that the leader has. So that no leader misses one,
//     every peer restarts this check when the state refers to a new archive.
// K3. The controller removes unused archives, and verifies every file periodically.
// K4. A witness copies nothing. It removes an archive from its time as an ordinary peer once two others have it.

import type { Clock } from '../../lib/clock.ts';
import type { Log } from '../../lib/log.ts';
import { sleep } from '../../lib/until.ts';
import { storingPeers } from '../../model/scheduling/witness.ts';
import { archivesOf } from '../../model/services/mounted-files.ts';
import type { ArchiveName, ArchiveStatus } from '../../protocol/api/archives.ts';
import type { ControlPlane } from '../../server/peer/control-plane.ts';
import { RateLimiter } from '../../server/peer/rate-limiter.ts';
import type { RowChange } from '../../server/state/view.ts';
import type { PeerArchives } from './archives.ts';
import { archiveLimits } from './limits.ts';

export interface ArchiveControllerOptions {
  readonly archives: Pick<PeerArchives, 'store' | 'names' | 'fetcher' | 'listAt' | 'isWitness'>;
  readonly controlPlane: Pick<ControlPlane, 'cluster' | 'controlTerm' | 'onChanges' | 'onReset'>;
  readonly clock: Clock;
  /** Raises or clears the alarm of this peer. */
  readonly alarm: (message: string | undefined) => void;
  /** Which learners may become voters, by their store ids; undefined: any. */
  readonly setPromotable: (learners: readonly string[] | undefined) => void;
  readonly report: Log;
}

export class ArchiveController {
  readonly #options: ArchiveControllerOptions;
  readonly #verifyRate: RateLimiter;
  /** When each file was last verified. */
  readonly #verified = new Map<string, number>();
  /** When the last copy of each missing archive started. */
  readonly #tried = new Map<string, number>();
  #lackingSinceMs: number | undefined;
  /** The promotable learners, as last reported. */
  #reported: string | undefined;
  /** Incremented when the state refers to a new archive. */
  #edition = 0;
  /** When a witness next asks the others for their archives. */
  #handOverMs = Number.NEGATIVE_INFINITY;
  #isVerifying = false;
  #isAsking = false;
  #cancel: (() => void) | undefined;
  #unsubscribe: readonly (() => void)[] = [];

  constructor(options: ArchiveControllerOptions) {
    this.#options = options;
    this.#verifyRate = new RateLimiter({
      clock: options.clock,
      bytesPerSecond: archiveLimits.archiveVerifyBytesPerSecond,
    });
  }

  /** Call before the peer starts (K2). */
  start(): void {
    const { controlPlane } = this.#options;
    this.#beginAgain();
    this.#unsubscribe = [
      controlPlane.onChanges((_index, changes) => {
        if (changes.some(namesOthers)) this.#beginAgain();
      }),
      controlPlane.onReset(() => this.#beginAgain()),
    ];
    this.#tick();
  }

  stop(): void {
    this.#cancel?.();
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    this.#unsubscribe = [];
  }

  #tick(): void {
    const { archives, clock } = this.#options;
    this.#cancel = clock.after(archiveLimits.archiveLookMs, () => this.#tick(), 'periodic');
    this.#copyMissing();
    void this.#askLearners();
    void this.#handOver().catch((error: unknown) => this.#reportError(error));
    void archives.store.removeUnused().catch((error: unknown) => this.#reportError(error));
    void this.#verifyNext();
  }

  /** Copies the archives that this peer lacks, and raises an alarm if one stays missing (K1). */
  #copyMissing(): void {
    const { archives, clock, alarm } = this.#options;
    const nowMs = clock.monotonicMs();
    const wanted = archives.isWitness ? [] : [...archives.names.all().values()]; // K4
    const missing = wanted.filter(({ digest }) => !this.#holds(digest));
    for (const archive of missing.slice(0, archiveLimits.archivesWaitingMax / 2)) {
      const triedMs = this.#tried.get(archive.digest) ?? Number.NEGATIVE_INFINITY;
      if (nowMs - triedMs < archiveLimits.archiveRetryMs || archives.fetcher.isFetching(archive.digest))
        continue;
      try {
        archives.fetcher.obtain(archive);
      } catch {
        break; // The queue is full; the next tick continues.
      }
      this.#tried.set(archive.digest, nowMs);
    }
    if (missing.length === 0) {
      this.#tried.clear();
      this.#lackingSinceMs = undefined;
      return alarm(undefined);
    }
    this.#lackingSinceMs ??= nowMs;
    if (nowMs - this.#lackingSinceMs >= archiveLimits.archiveAlarmMs) alarm(this.#trouble(missing));
  }

  /** On a witness, removes each archive that two other peers have (K4). */
  async #handOver(): Promise<void> {
    const { archives, controlPlane, clock } = this.#options;
    if (!archives.isWitness || clock.monotonicMs() < this.#handOverMs) return;
    const own = archives.store.list();
    if (own.length === 0) return;
    this.#handOverMs = clock.monotonicMs() + archiveLimits.archiveRetryMs;
    const others = storingPeers(controlPlane.cluster().peers);
    const held = await Promise.all(others.map(({ api }) => this.#completeAt(api)));
    for (const { digest } of own)
      if (held.filter((digests) => digests.has(digest)).length >= 2) await archives.store.remove(digest);
  }

  async #completeAt(api: string): Promise<ReadonlySet<string>> {
    const held = await this.#options.archives.listAt(api).catch((): readonly ArchiveStatus[] => []);
    return new Set(held.flatMap(({ state, digest }) => (state === 'complete' ? [digest] : [])));
  }

  #trouble(missing: readonly ArchiveName[]): string {
    const { fetcher } = this.#options.archives;
    const why = missing
      .map(({ digest }) => fetcher.failureOf(digest))
      .find((failure) => failure !== undefined);
    const what = `It lacks the files of ${missing.length} version(s) of services, and copies them from the other peers`;
    return why === undefined ? `${what}.` : `${what}: ${why}`;
  }

  #beginAgain(): void {
    this.#edition += 1;
    this.#confirm(this.#options.archives.names.all().size === 0 ? undefined : []);
  }

  #confirm(learners: readonly string[] | undefined): void {
    const reported = learners === undefined ? 'any' : learners.toSorted().join();
    if (reported === this.#reported) return;
    this.#reported = reported;
    this.#options.setPromotable(learners);
  }

  /** Confirms the learners that have all archives, so that they may become voters (K2). */
  async #askLearners(): Promise<void> {
    const { archives, controlPlane } = this.#options;
    if (this.#isAsking) return;
    if (archives.names.all().size === 0) return this.#confirm(undefined);
    if (controlPlane.controlTerm() === undefined) return this.#confirm([]);
    this.#isAsking = true;
    const edition = this.#edition;
    // A witness has none to compare with.
    const needed = [...archives.names.all().keys()].filter(
      (digest) => archives.isWitness || this.#holds(digest),
    );
    const learners = controlPlane.cluster().peers.filter(({ voter }) => !voter);
    const ready = await Promise.all(
      learners.map(async ({ api, storeId, witness }): Promise<readonly string[]> => {
        const complete = await this.#completeAt(api);
        const isReady = witness === true || needed.every((digest) => complete.has(digest));
        return storeId !== null && isReady ? [storeId] : [];
      }),
    );
    this.#isAsking = false;
    if (edition === this.#edition) this.#confirm(ready.flat());
  }

  /** Verifies the next archive that is due (K3). */
  async #verifyNext(): Promise<void> {
    const { archives, clock } = this.#options;
    if (this.#isVerifying) return;
    const nowMs = clock.monotonicMs();
    const complete = archives.store.list().filter(({ state }) => state === 'complete');
    for (const digest of this.#verified.keys()) if (!this.#holds(digest)) this.#verified.delete(digest);
    const due = complete.find(({ digest }) => {
      const verifiedMs = this.#verified.get(digest);
      return verifiedMs === undefined || nowMs - verifiedMs >= archiveLimits.archiveVerifyMs;
    });
    if (due === undefined) return;
    this.#isVerifying = true;
    this.#verified.set(due.digest, nowMs);
    await archives.store.verify(due.digest, async (bytes) => {
      const waitMs = this.#verifyRate.take(bytes);
      await sleep(waitMs, { clock });
    });
    this.#isVerifying = false;
  }

  #holds(digest: string): boolean {
    return this.#options.archives.store.status(digest).state === 'complete';
  }

  #reportError(error: unknown): void {
    this.#options.report({ error: String(error) }, 'archives could not be removed');
  }
}

function digestsIn(row: RowChange['after']): string {
  if (row?.kind === 'Release') return row.spec.digest;
  return row?.kind === 'Service'
    ? archivesOf(row.spec)
        .map(({ digest }) => digest)
        .join()
    : '';
}

const namesOthers = ({ before, after }: RowChange): boolean =>
  after?.kind === 'Image' || digestsIn(after) !== digestsIn(before);
