// The consensus core of one peer: Raft as a function of its inputs (Ongaro's dissertation; rules R1–R12 in docs/internals/architecture.md).
//
// Inputs. `step` takes one `Input` and changes the core; it never fails and never waits. There are inputs for time (ticks), the
// network (received messages), the disk (persisted, loaded, compacted, diskStalled, diskFull), the state (applied, distrusted),
// snapshots (snapshotSent, snapshotReceived) and users (propose, changeMembers, transfer, read). The same options and inputs give
// the same effects, so that a run can be recorded and replayed.
//
// Effects. `takeReady` returns the effects of all steps since the last call. While `hasReady`, the driver:
//   1. sends `messages`, in order; each may be lost, delayed, doubled or overtaken;
//   2. starts `persist` and goes on at once; there is no further one until `persisted` has answered it. One with `install` starts
//      once the state has applied all entries handed to it: the driver switches the state, begins the log anew, then writes the rest;
//   3. starts `loads`, which read from the durable log, and `snapshots`, and answers each exactly once, even if the leader has
//      changed; deletes the staged snapshots in `discard`;
//   4. answers `proposals`, `changes` and `transfers`, applies `apply` in order, then reports `applied`;
//   5. serves each of `reads` once the state has applied the index it names.
// A driver should step many inputs before it takes effects: proposals that arrive together then share one append and one write.
//
// Invariants, beside those of each file:
//   1. No message is sent before the state that it promises is durable (R1–R4): such messages wait in the core for `persisted`.
//   2. A leader sends entries before its disk has them, and counts its disk like any other (R5, R6).
//   3. Every committed entry is in `apply` once in a run, in order, after it is durable here (R7). The only exception are entries that
//      an installed snapshot contains: `apply` goes on behind its last index.
//   4. Every proposal is answered once: appended at an (index, term), or refused and in no log. `apply` then shows its outcome: an
//      entry of that term at that index means that it is committed (R8), one of another term that it never will be. If a snapshot
//      contains that index, the outcome is unknown.
//   5. Every read is answered once, with an index that includes every write acknowledged before the read began (R12).
//   6. The newest configuration in this log defines the members, from its entry on; a truncation brings back the one before (§4.1).
//   7. A transfer is answered once, when this peer stops leading or goes on leading (T1–T3). A new leader is elected without a
//      time-out only if the old one transferred its leadership or is dead (U1, U2).
//   8. Compacted entries are never requested (R9). Until the operation that installs a snapshot is reported, no message relies on
//      that snapshot, and no entry behind it is applied (R10). Its configuration is in effect from its arrival on.
//   9. A peer that lost entries that it may have acknowledged neither votes nor counts until it holds the entries committed without
//      it since; after that the loss does no harm (X1–X4, Y1–Y3). A peer without room takes no entries, and leads only to serve reads
//      (T4, Y4). A peer whose state is not trusted leads only until another peer can, and sends its state to no other (T4, Y6).
//  10. Unapplied entries, entries in flight, reads and held messages are bounded by `RaftConfig`; beyond it the answer is BUSY.
//
// Duties of the driver:
//   - It ticks at least every `tickMs` with the current time, and also right before it relies on `mayControl`. While only heartbeats
//     come and go, it may tick after each of them and at `restsUntilMs` instead.
//   - It reports `peerLost` only for a process that has ended, and before any message of a later process of that peer.
//   - It reports `diskStalled` once a write takes too long, and `diskFull` while there is still room for the write in flight and for
//     later changes of term and vote.
//   - It reports `persisted` only when the whole operation would survive a power cut. If a write fails, the peer stops.
//   - It passes in messages of authenticated peers only, and a seed that no other run has used.
//   - It reports `compacted` before it removes entries, and only for entries that the state holds durably.
//   - It reports `snapshotReceived` once a snapshot is staged completely, verified and durable, and stages no other one until this one
//     is installed or discarded. It reports `snapshotSent` with the index that the receiver holds durably.
//
// Restart. `restored` is the durable log; `tail` holds at least its last entry, if there is one behind `base`. `applied` is the durable
// position of the state, never below `base`: a crash between the switch of the state and the new beginning of the log is repaired
// first. Entries that were applied beyond it come again in `apply`. A core exists only once its log holds genesis, or has lost it. A
// peer whose log never made it a voter does not campaign. A former voter campaigns until it knows that the entry that removed it is
// committed (§4.2.2). `impaired` is true if entries were lost that may have been acknowledged, in this run and in every later one until
// an operation was `mended`. The restored log is then a prefix of the former one, with a term no lower than that of its entries. If only
// a leader notices a loss, `status.impaired` reports it, for this run.

import { assert, unreachable } from '../src/lib/assert.ts';
import { Prng } from '../src/lib/prng.ts';
import { ApplyPace } from './apply-pace.ts';
import { assertRaftConfig, type RaftConfig } from './config.ts';
import { Configurations, firstConfiguration } from './configurations.ts';
import { Durability } from './durability.ts';
import { ForwardedReads } from './forwarded-reads.ts';
import { Loads } from './loads.ts';
import { Log } from './log.ts';
import { Outbox } from './outbox.ts';
import { OwnDisk } from './own-disk.ts';
import { Quorum } from './quorum.ts';
import { Roles } from './roles.ts';
import type { Shared } from './shared.ts';
import { Snapshots } from './snapshots.ts';
import type { RaftStatus } from './status.ts';
import type { TermRun } from './term-runs.ts';
import { Timer } from './timer.ts';
import {
  asIndex,
  type Configuration,
  type Entry,
  type Genesis,
  type HardState,
  type Input,
  type LogBase,
  type LogIndex,
  type Ready,
  type StoreId,
} from './types.ts';

/** What the log held when it was opened. */
interface Restored {
  readonly hardState: HardState;
  readonly base: LogBase;
  /** `base.index` when the log has no entry behind it. */
  readonly lastIndex: LogIndex;
  /** From `base.index` on, or from 1 when nothing was cut off. */
  readonly termRuns: readonly TermRun[];
  /** The newest entries, contiguous up to `lastIndex`; at least the last one, if there is one behind `base`. */
  readonly tail: readonly Entry[];
  readonly genesis: Genesis;
  /** Of every configuration entry behind `base`, in order. */
  readonly configurations: readonly Configuration[];
  /** Entries that may have been acknowledged are lost; what is restored is a sound prefix of what was there. */
  readonly impaired: boolean;
}

export interface RaftOptions {
  readonly storeId: StoreId;
  readonly config: RaftConfig;
  /** Draws election time-outs and names forwarded reads: another one for each run. */
  readonly seed: number;
  /** Monotonic ms. */
  readonly now: number;
  readonly restored: Restored;
  /** What the state holds durably; commit starts there. */
  readonly applied: LogIndex;
}

const noProgress: RaftStatus['progress'] = new Map();

export class Raft {
  readonly #shared: Shared;
  readonly #roles: Roles;
  readonly #pace: ApplyPace;
  /** Entries that were loaded to be applied, until they are taken. */
  #loaded: readonly Entry[] = [];

  constructor(options: RaftOptions) {
    const { storeId, config, restored, applied } = options;
    assertRaftConfig(config);
    assert(restored.lastIndex >= 1 || restored.impaired, 'a log holds genesis before it has a core');
    assert(restored.hardState.term >= 1, 'genesis has term 1');
    const first = restored.base.configuration ?? firstConfiguration(restored.genesis);
    const quorum = new Quorum(first);
    const configurations = new Configurations({ first, later: restored.configurations, quorum });
    const log = new Log({ ...restored, configurations, applied, cacheBytesMax: config.cacheBytesMax });
    assert(log.lastTerm <= restored.hardState.term, 'the term never after the entries (R4)');
    const prng = new Prng(options.seed);
    const outbox = new Outbox();
    const disk = new OwnDisk({ impaired: restored.impaired, prng });
    this.#shared = {
      self: storeId,
      config,
      log,
      durability: new Durability(log, disk, restored.hardState),
      disk,
      quorum,
      timer: new Timer({ config, prng, disk, now: options.now }),
      loads: new Loads(log, outbox),
      snapshots: new Snapshots(log, outbox),
      outbox,
      promotable: undefined,
    };
    this.#pace = new ApplyPace(this.#shared);
    this.#roles = new Roles(this.#shared, new ForwardedReads(this.#shared, prng, this.#pace));
  }

  /** Takes one input. Throws only on a broken invariant, after which the core must not be used again. */
  step(input: Input): void {
    const { disk, durability, log } = this.#shared;
    switch (input.kind) {
      case 'tick':
        this.#pace.onTick();
        return this.#roles.tick(input.now);
      case 'receive':
        return this.#roles.receive(input.message);
      case 'propose':
        return this.#roles.propose(input);
      case 'changeMembers':
        return this.#roles.changeMembers(input);
      case 'read':
        return this.#roles.read(input.requestId);
      case 'transfer':
        return this.#roles.transfer(input);
      case 'peerLost':
        return this.#roles.peerLost(input.storeId);
      case 'diskStalled':
        return this.#roles.diskStalled();
      case 'persisted':
        return this.#roles.onPersisted(durability.onPersisted(input.operation));
      case 'applied':
        return log.advanceApplied(input.index);
      case 'loaded':
        return this.#onLoaded(input);
      case 'compacted':
        return log.compact(input.base);
      case 'snapshotSent':
        return this.#onSnapshotSent(input);
      case 'snapshotReceived':
        return this.#roles.snapshotReceived(input);
      case 'diskFull':
        disk.onSpace(input.full);
        return this.#roles.onFitness();
      case 'distrusted':
        disk.onTrust(input.distrusted);
        return this.#roles.onFitness();
      case 'promotable':
        this.#shared.promotable = input.learners;
        return;
      default:
        return unreachable(input);
    }
  }

  /** `takeReady` may have something to give. */
  hasReady(): boolean {
    const { outbox, durability } = this.#shared;
    return !outbox.isEmpty || durability.isDue || this.#roles.isDirty || this.#isApplyDue();
  }

  /** Everything to do by now, in the order of the fields. */
  takeReady(): Ready {
    const { outbox, durability } = this.#shared;
    this.#roles.flush();
    const persist = durability.takeOperation();
    const apply = this.#takeApply();
    return outbox.take(persist, apply);
  }

  /** When the next heartbeat is to be sent, or is overdue from the leader (monotonic ms). */
  get restsUntilMs(): number {
    const { timer, config } = this.#shared;
    const { role } = this.#roles;
    if (role.kind === 'leader') return role.leadership.heartbeatDueMs;
    const heardMs = role.kind === 'follower' ? timer.leaderHeardMs : undefined;
    return heardMs === undefined ? timer.now : heardMs + config.heartbeatMs + config.tickMs;
  }

  status(): RaftStatus {
    const { log, timer, disk } = this.#shared;
    const { role, term, leader } = this.#roles;
    const controlUntilMs = role.kind === 'leader' ? role.leadership.controlUntilMs : undefined;
    return {
      role: role.kind,
      term,
      leader,
      commit: log.commit,
      applied: log.applied,
      lastIndex: log.lastIndex,
      base: log.base,
      durable: log.durable,
      impaired: disk.isImpaired,
      configuration: log.configurations.current,
      mayControl: controlUntilMs !== undefined,
      controlUntilMs,
      progress: role.kind === 'leader' ? role.leadership.progress : noProgress,
      leaderHeardMs: role.kind === 'leader' ? undefined : timer.leaderHeardMs,
    };
  }

  #onLoaded(input: Extract<Input, { kind: 'loaded' }>): void {
    const { purpose } = input;
    const { role } = this.#roles;
    const entries = this.#shared.loads.onLoaded(purpose, input.entries);
    if (purpose.kind === 'apply') {
      this.#loaded = entries;
    } else if (role.kind === 'leader') {
      role.leadership.onLoaded(purpose.storeId, entries);
    }
  }

  #onSnapshotSent({ storeId, index }: Extract<Input, { kind: 'snapshotSent' }>): void {
    const { role } = this.#roles;
    this.#shared.snapshots.onSent(storeId);
    if (role.kind === 'leader') role.leadership.onSnapshotSent(storeId, index);
  }

  #applicable(): ReturnType<Log['applicable']> {
    const { log, config } = this.#shared;
    const range = log.applicable(config.applyingMax);
    return range !== undefined && this.#roles.role.kind === 'follower' && this.#pace.holds(range)
      ? undefined
      : range;
  }

  #isApplyDue(): boolean {
    const { log, loads } = this.#shared;
    const range = this.#applicable();
    if (range === undefined) return false;
    return range.from >= log.firstCached || !loads.isOutstanding({ kind: 'apply' });
  }

  /** The entries to apply next, from memory or as they were loaded; asks for them when they are neither (R7). */
  #takeApply(): readonly Entry[] {
    const { log, loads, config } = this.#shared;
    const range = this.#applicable();
    const loaded = this.#loaded;
    this.#loaded = [];
    if (range === undefined) return []; // a snapshot stands for what was loaded
    const bytesMax = config.appendBytesMax;
    const entries = log.slice({ ...range, bytesMax }) ?? loaded.filter((entry) => entry.index <= range.to);
    if (entries.length === 0) {
      const to = asIndex(Math.min(range.to + 1, log.firstCached));
      loads.request({ kind: 'apply' }, { from: range.from, to, bytesMax });
    }
    log.hand(entries);
    this.#pace.onHanded(entries.length);
    return entries;
  }
}
