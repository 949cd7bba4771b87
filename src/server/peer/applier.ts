// Applies committed entries to the state, and flushes the state to disk in the background.
// Owns: the state and its write-behind. Does not own: the order of entries (Raft), requests that wait for
// them (Proposals).
// W1. Entries are applied strictly in order, each exactly once per run.
// W2. One flush is in flight; it contains every row changed since the last one, and the applied index. The
//     next one carries all changes made meanwhile. A restart applies the entries after the last flush again.
// W3. Without changed rows there is no flush, unless it would allow compaction: an idle cluster writes
//     nothing.
// W4. A failed flush stops the peer, and is the last one. A flush that finds the disk full is retried with
//     the newer changes. A full or slow disk only makes new commands BUSY, once too many rows or bytes wait.
//     So does a flush that takes too long, unless it lacks space: a command may free some.
// W5. A snapshot replaces the state between two flushes, and nothing is applied meanwhile.
// W6. An entry that this build cannot read is never skipped: apply stops there (`onUnreadable`). A newer
//     build resumes at the same entry. The same holds for a command of a level below `oldestLevel`.

import { firstConfiguration } from '../../../raft/configurations.ts';
import type { Entry, LogIndex, Snapshot } from '../../../raft/types.ts';
import { assert, present, unreachable } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import { isOrionError, OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { EntryResult } from '../../model/command.ts';
import { oldestLevel, oldestRelease } from '../../model/level.ts';
import type { Row, RowKey } from '../state/row.ts';
import type { Applicable, State } from '../state/state.ts';
import type { RowChange } from '../state/view.ts';
import { toApplicable } from './applicable.ts';
import { peerLimits } from './limits.ts';
import type { CommandCodec, FlushPoint, StateStore } from './ports.ts';

export interface ApplierEvents {
  onApplied(entry: Entry, result: EntryResult | undefined): void;
  onChanges(index: number, changes: readonly RowChange[]): void;
  /** Everything up to `index` is durable in the state. */
  onFlushed(index: LogIndex): void;
  /** Called once; the error says what to do (W6). */
  onUnreadable(error: OrionError): void;
  onFatal(error: unknown): void;
}

export type ApplierStore = Pick<StateStore, 'snapshot' | 'flush' | 'install'>;

export class Applier {
  readonly state: State;
  readonly #store: ApplierStore;
  readonly #codec: CommandCodec;
  readonly #clock: Clock;
  readonly #events: ApplierEvents;
  readonly #unflushedRowsMax: number;
  /** The last applied entry; undefined before genesis. */
  #point: FlushPoint | undefined;
  #bytesSinceFlush = 0;
  #appliedBytes = 0;
  #flushing: Promise<void> | undefined;
  #installing: Promise<void> | undefined;
  /** The rows of a flush that is in flight, or that found the disk full. */
  #unflushed: ReadonlyMap<RowKey, Row | undefined> = new Map();
  /** When the first attempt of that flush started. */
  #flushingSinceMs: number | undefined;
  /** Bytes of the commands applied since the start of the last completed flush. */
  #unflushedBytes = 0;
  #foundFull = false;
  #cancelTimer: (() => void) | undefined;
  #stopped = false;
  /** Apply has stopped at an entry that this build cannot read (W6). */
  #isBlocked = false;
  /** A flush failed: its rows are in no later one. */
  #failed = false;

  constructor(options: {
    state: State;
    store: ApplierStore;
    codec: CommandCodec;
    clock: Clock;
    events: ApplierEvents;
    /** Default {@link peerLimits.unflushedRowsMax}. */
    unflushedRowsMax?: number;
  }) {
    this.state = options.state;
    this.#store = options.store;
    this.#codec = options.codec;
    this.#clock = options.clock;
    this.#events = options.events;
    this.#unflushedRowsMax = options.unflushedRowsMax ?? peerLimits.unflushedRowsMax;
    this.#point = options.store.snapshot;
    assert(this.state.appliedIndex === (this.#point?.index ?? 0), 'the state is as its store has loaded it');
  }

  /** True when the flush backlog is too large or too old to accept new commands (W4). */
  get lagging(): boolean {
    const waitedMs = this.#clock.monotonicMs() - (this.#flushingSinceMs ?? Number.POSITIVE_INFINITY);
    return (
      this.#dirtyCount > this.#unflushedRowsMax ||
      this.#unflushedBytes > peerLimits.unflushedBytesMax ||
      (waitedMs > peerLimits.unflushedMs && !this.#foundFull)
    );
  }

  /** Bytes of the commands applied in this run. */
  get appliedBytes(): number {
    return this.#appliedBytes;
  }

  /** False when this build cannot read the entry, or one before it (W6). */
  apply(entry: Entry): boolean {
    assert(this.#installing === undefined, 'nothing is applied to a state that is being replaced');
    const applicable = this.#isBlocked ? undefined : this.#readable(entry);
    if (applicable === undefined) return false;
    const { result, changes } = this.state.apply(applicable);
    this.#point = pointAfter(this.#point, entry);
    const bytes = entry.payload.kind === 'command' ? entry.payload.data.length : 0;
    this.#bytesSinceFlush += bytes;
    this.#unflushedBytes += bytes;
    this.#appliedBytes += bytes;
    if (changes.length > 0 || this.state.hasChangedQueues) this.#events.onChanges(entry.index, changes);
    this.#events.onApplied(entry, result);
    this.#maybeFlush();
    return true;
  }

  /** Returns undefined, and stops apply, for an entry that this build cannot read (W6). */
  #readable(entry: Entry): Applicable | undefined {
    try {
      if (entry.payload.kind === 'command' && this.state.level < oldestLevel)
        throw belowOldestLevel(this.state.level);
      return toApplicable(entry, this.#point?.configuration, this.#codec);
    } catch (error) {
      if (!isOrionError(error, 'FORMAT_TOO_NEW') && !isOrionError(error, 'FORMAT_TOO_OLD')) throw error;
      this.#isBlocked = true;
      this.#events.onUnreadable(error);
      return undefined;
    }
  }

  /** W5. Switches to the staged `snapshot`; `clusterId` is not part of it. */
  install(snapshot: Snapshot, clusterId: string): Promise<void> {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#installing = this.#install(snapshot, clusterId).finally(() => (this.#installing = undefined));
    return this.#installing;
  }

  /** Resolves with true once everything applied so far is durable, or with false if the disk is full. */
  async flush(): Promise<boolean> {
    while ((this.#installing ?? this.#flushing) !== undefined) await (this.#installing ?? this.#flushing);
    if (this.#dirtyCount === 0 && this.#store.snapshot !== undefined) return true;
    if (this.#stopped || this.#failed) return false;
    await this.#startFlush();
    return !this.#failed && !this.#foundFull;
  }

  /** Waits for the flush in flight and runs one more, so that a planned restart has nothing to replay. */
  async stop(): Promise<void> {
    this.#stopped = true; // W2: the flush in flight starts no other one.
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    await this.#installing;
    await this.#flushing;
    if (this.#failed || this.#dirtyCount === 0) return;
    await this.#flushNow().catch((error: unknown) => {
      if (!isOrionError(error, 'DISK_FULL')) throw error; // W4: a restart applies it again.
    });
  }

  async #install(snapshot: Snapshot, clusterId: string): Promise<void> {
    while (this.#flushing !== undefined) await this.#flushing; // W5
    const { index, term, time, configuration, hash } = snapshot;
    const { rows } = await this.#store.install(snapshot);
    const steps = this.state.replace({ applied: index, clusterId, rows, hash });
    while (steps.next().done !== true) await this.#turn();
    this.#point = { index, term, time, configuration };
    this.#bytesSinceFlush = 0;
    this.#onWritten(this.#unflushedBytes);
  }

  /** Yields to the event loop. */
  #turn(): Promise<void> {
    return new Promise((resolve) => this.#clock.soon(resolve));
  }

  get #dirtyCount(): number {
    return this.state.dirtyCount + this.#unflushed.size;
  }

  #maybeFlush(): void {
    if (this.#flushing !== undefined || this.#installing !== undefined) return;
    if (this.#stopped || this.#failed) return;
    if (this.#foundFull) this.#flushLater(limits.flushRetryMs);
    else if (this.#bytesSinceFlush >= peerLimits.flushBytesMax) void this.#startFlush();
    else if (this.#dirtyCount > 0) this.#flushLater(limits.flushMs);
  }

  #flushLater(delayMs: number): void {
    this.#cancelTimer ??= this.#clock.after(delayMs, () => {
      this.#cancelTimer = undefined;
      if (this.#flushing === undefined && !this.#stopped) void this.#startFlush();
    });
  }

  /** Never rejects. */
  #startFlush(): Promise<void> {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    const flushing = this.#flushNow().then(
      () => {
        this.#flushing = undefined;
        this.#foundFull = false;
        this.#maybeFlush();
      },
      (error: unknown) => {
        this.#flushing = undefined;
        this.#foundFull = isOrionError(error, 'DISK_FULL');
        if (this.#foundFull) return this.#maybeFlush();
        this.#failed = true;
        this.#events.onFatal(error);
      },
    );
    this.#flushing = flushing;
    return flushing;
  }

  async #flushNow(): Promise<void> {
    const snapshot = present(this.#point, 'what is flushed was applied');
    const rows = new Map([...this.#unflushed, ...this.state.takeDirty()]);
    const bytes = this.#unflushedBytes;
    this.#bytesSinceFlush = 0;
    this.#unflushed = rows; // W4
    this.#flushingSinceMs ??= this.#clock.monotonicMs();
    await this.#store.flush({ snapshot, rows });
    this.#onWritten(bytes);
    this.#events.onFlushed(snapshot.index);
  }

  /** The pending rows were flushed or replaced: `bytes` of commands leave the backlog. */
  #onWritten(bytes: number): void {
    this.#unflushed = new Map();
    this.#unflushedBytes -= bytes;
    this.#flushingSinceMs = undefined;
  }
}

/** The flush point after applying `entry`. */
function pointAfter(point: FlushPoint | undefined, { index, term, time, payload }: Entry): FlushPoint {
  switch (payload.kind) {
    case 'genesis':
      return { index, term, time, configuration: firstConfiguration(payload.genesis) };
    case 'configuration':
      return { index, term, time, configuration: { ...payload.membership, index } };
    case 'noop':
    case 'command': {
      const { configuration } = present(point, 'genesis comes first');
      return { index, term, time, configuration };
    }
    default:
      return unreachable(payload);
  }
}

const belowOldestLevel = (level: number): OrionError =>
  new OrionError(
    'FORMAT_TOO_OLD',
    `The cluster is at feature level ${level}, and this version runs only from level ${oldestLevel} on. Upgrade all its peers to orion ${oldestRelease} first.`,
  );
