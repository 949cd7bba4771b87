// Log compaction: removes a prefix of the log once the state on disk includes it (§5.1).
// Owns: when to compact, and up to which entry. Does not own: the removal itself (the log), followers that
// need more (the core).
// Z1. No entry above the flushed index is removed (R9). The core is notified first, and then sends none of
//     the entries.
// Z2. These entries stay: the newest `keepEntries`, or as many of them as fit `keepBytes`; and those needed
//     by a follower that responded within `retainHeardMs`, unless the log is larger than `retainBytesMax`.
// Z3. One compaction runs at a time, and only if it frees about `cutBytesMin` or more.

import type { RaftStatus } from '../../../../raft/status.ts';
import { asIndex, type LogIndex } from '../../../../raft/types.ts';
import type { Clock } from '../../../lib/clock.ts';
import { limits } from '../../../lib/limits.ts';
import { peerLimits } from '../limits.ts';
import type { LogStore } from '../ports.ts';

export interface CompactionBounds {
  readonly keepEntries: number;
  readonly keepBytes: number;
  readonly retainBytesMax: number;
  readonly retainHeardMs: number;
  /** One segment: only whole segments are removed. */
  readonly cutBytesMin: number;
}

export const compactionDefaults: CompactionBounds = {
  keepEntries: limits.logKeepEntries,
  keepBytes: peerLimits.logKeepBytes,
  retainBytesMax: peerLimits.logRetainBytesMax,
  retainHeardMs: peerLimits.logRetainHeardMs,
  cutBytesMin: limits.segmentBytesMax,
};

export interface CompactorOptions {
  readonly bounds: CompactionBounds;
  readonly log: Pick<LogStore, 'base' | 'compact' | 'stats'>;
  readonly clock: Clock;
  /** Notifies the core (Z1); its next status confirms the new base. */
  readonly notify: (base: LogIndex) => void;
  readonly onFatal: (error: unknown) => void;
}

type Cut =
  | { readonly kind: 'told'; readonly upTo: LogIndex }
  | { readonly kind: 'cutting'; readonly done: Promise<void> };

export class Compactor {
  readonly #options: CompactorOptions;
  #flushed: LogIndex;
  /** The target of the last compaction, which may have removed less. */
  #asked: LogIndex;
  #cut: Cut | undefined;
  #stopped = false;
  #nextLookMs = Number.NEGATIVE_INFINITY;

  constructor(options: CompactorOptions) {
    this.#options = options;
    this.#flushed = options.log.base;
    this.#asked = options.log.base;
  }

  /** Everything up to `index` is durable in the state. */
  onFlushed(index: LogIndex): void {
    this.#flushed = index;
  }

  /** The log restarts after a snapshot at `index`. */
  onInstalled(index: LogIndex): void {
    this.#flushed = index;
    this.#asked = index;
    if (this.#cut?.kind === 'told') this.#cut = undefined;
  }

  onStatus(status: RaftStatus): void {
    const cut = this.#cut;
    if (this.#stopped || cut?.kind === 'cutting') return;
    if (cut === undefined) this.#maybeAnnounce(status);
    else if (status.base >= cut.upTo) this.#begin(cut.upTo);
  }

  /** Resolves when no compaction is running. */
  async stop(): Promise<void> {
    this.#stopped = true;
    if (this.#cut?.kind === 'cutting') await this.#cut.done;
  }

  #maybeAnnounce(status: RaftStatus): void {
    const { bounds, log, clock, notify } = this.#options;
    const nowMs = clock.monotonicMs();
    if (this.#flushed <= this.#asked || nowMs < this.#nextLookMs) return;
    const upTo = cutUpTo(bounds, {
      status,
      flushed: this.#flushed,
      base: log.base,
      asked: this.#asked,
      bytes: log.stats().bytes,
      nowMs,
    });
    if (upTo === undefined) return void (this.#nextLookMs = nowMs + limits.tickMs); // a status comes with every batch
    this.#asked = upTo;
    this.#cut = { kind: 'told', upTo };
    notify(upTo);
  }

  #begin(upTo: LogIndex): void {
    const done = this.#options.log.compact(upTo).then(
      () => {
        this.#cut = undefined;
      },
      (error: unknown) => this.#options.onFatal(error),
    );
    this.#cut = { kind: 'cutting', done };
  }
}

export interface LogFacts {
  readonly status: RaftStatus;
  readonly flushed: LogIndex;
  /** Of the log on disk. */
  readonly base: LogIndex;
  /** The target of the last compaction. */
  readonly asked: LogIndex;
  /** Of the log on disk. */
  readonly bytes: number;
  readonly nowMs: number;
}

/** Z2 and Z3: the last entry to remove, or undefined if compaction is not worthwhile. */
export function cutUpTo(bounds: CompactionBounds, facts: LogFacts): LogIndex | undefined {
  const { status, flushed, base, asked, bytes, nowMs } = facts;
  const bytesPerEntry = bytes / Math.max(1, status.lastIndex - base);
  const kept = Math.min(bounds.keepEntries, Math.floor(bounds.keepBytes / bytesPerEntry));
  const isTooLong = bytes > bounds.retainBytesMax;
  const needed = isTooLong ? Number.POSITIVE_INFINITY : lowestNeed(status, nowMs - bounds.retainHeardMs);
  const upTo = Math.min(flushed, status.lastIndex - kept, needed - 1);
  const isWorthIt = (upTo - base) * bytesPerEntry >= bounds.cutBytesMin;
  const isNews = (upTo - asked) * bytesPerEntry >= bounds.cutBytesMin / 4; // the last cut may have freed less than asked
  return isWorthIt && isNews ? asIndex(upTo) : undefined;
}

/** The lowest index still needed by a follower that has responded since `sinceMs`. */
function lowestNeed({ progress }: RaftStatus, sinceMs: number): number {
  const needs = [...progress.values()]
    .filter(({ lastHeardMs }) => lastHeardMs !== undefined && lastHeardMs >= sinceMs)
    .map((member) => member.needs);
  return Math.min(Number.POSITIVE_INFINITY, ...needs);
}
