// The loop that connects the pure core to disk, network and time, and carries out its effects in order.
// Owns: the input queue, the core, the one persist in flight. Does not own: the meaning of commands
// (Applier), requests that wait for them (Proposals, Barriers).
// D1. Callbacks only enqueue. The loop steps the core with all queued inputs, then carries out the effects
//     once, so everything that arrives during one sync is one batch in the next.
// D2. Effects are carried out in the order of `Ready`'s fields. The disk is never awaited: completion is an
//     input. A snapshot replaces the state before the log that follows it is written (R10). The core holds
//     messages that depend on a write (R1–R6) until `persisted`.
// D3. A failed write or sync is never retried: the peer stops (`onFatal`), and the restart verifies the disk.
//     A stalled write is first reported to the core, so that a leader transfers leadership, and then also
//     stops the peer. Stalls are counted in ticks, so a paused process does not blame its disk. A stalled
//     snapshot installation stops the peer after much longer. A write that waits for free space does not: an
//     operator can free some.
// D4. A tick carries the time at which it is processed, not queued, and no queued input is processed without
//     one: after a stall, a leader would otherwise trust an expired lease.
// D5. The queue is bounded: beyond the limit a Raft message is dropped (Raft resends), and a proposal or read
//     is rejected as busy. Local inputs are always accepted: they are few, and never repeated.
// D6. A backlog is applied in batches of about `limits.applyTurnEntries`, or for about `limits.applyTurnMs`.
//     Ticks and messages are processed in between, so heartbeats continue while a peer catches up.
// D7. After `limits.restAfterMs` with no traffic but heartbeats, the driver ticks only with them: a wake-up
//     costs an idle peer far more than the tick itself. Any other input, or an overdue heartbeat, resumes
//     regular ticks.
//
// Why not a dedicated thread: a round trip to another thread costs 20 µs for a single write, and 4.5 µs of
// CPU time under load (`npm run bench -- crossing`). It would only isolate Raft from stalls of the API, and
// their one known cause, large bodies, is already handled on another thread.

import type { Raft } from '../../../raft/raft.ts';
import type { RaftStatus } from '../../../raft/status.ts';
import {
  asIndex,
  type ChangeOutcome,
  type Entry,
  type Input,
  type LoadRequest,
  type Message,
  type PersistOperation,
  type ProposalOutcome,
  type ReadOutcome,
  type Ready,
  type Snapshot,
  type SnapshotRequest,
  type Term,
  type TransferOutcome,
} from '../../../raft/types.ts';
import { assert } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import { OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { peerLimits } from './limits.ts';
import type { LogStore } from './ports.ts';

/** Inputs about this peer itself. */
type OwnInput = Extract<
  Input,
  {
    kind:
      | 'peerLost'
      | 'compacted'
      | 'snapshotSent'
      | 'snapshotReceived'
      | 'diskFull'
      | 'distrusted'
      | 'promotable';
  }
>;

/** Events for the rest of the peer, always called from inside the loop. */
export interface DriverEvents {
  send(message: Message): void;
  /** False: this build cannot read the entry, nor apply any after it. */
  apply(entry: Entry): boolean;
  /** Stream a snapshot; this peer leads `term`. */
  sendSnapshot(request: SnapshotRequest, term: Term): void;
  /** Switch to the staged state. */
  install(snapshot: Snapshot): Promise<void>;
  /** The log durably restarts after the snapshot; the core learns of that before any later input. */
  onInstalled(): void;
  /** Delete the staged state. */
  discard(): void;
  onProposal(outcome: ProposalOutcome): void;
  onTransfer(outcome: TransferOutcome): void;
  onChange(outcome: ChangeOutcome): void;
  onRead(outcome: ReadOutcome): void;
  /** Called after each batch. */
  onStatus(status: RaftStatus): void;
  /** The write in flight has exceeded `peerLimits.diskStallMs`, or such a write has finished. */
  onDiskStalled(stalls: boolean): void;
  /**
   * The process was paused for `ms` milliseconds, at least `peerLimits.stallMs`: enough to affect an
   * election.
   */
  onStall(ms: number): void;
  /** The peer cannot continue: its disk failed, or an invariant was violated. Called once. */
  onFatal(error: unknown): void;
}

const stallTicks = Math.ceil(peerLimits.diskStallMs / limits.tickMs);
const giveUpTicks = Math.ceil(peerLimits.diskGiveUpMs / limits.tickMs);
const installTicks = Math.ceil(peerLimits.installGiveUpMs / limits.tickMs);

const isTickOrHeartbeat = (input: Input): boolean =>
  input.kind === 'tick' ||
  (input.kind === 'receive' &&
    (input.message.kind === 'heartbeatRequest' || input.message.kind === 'heartbeatResponse'));

export class Driver {
  readonly #raft: Raft;
  readonly #log: LogStore;
  readonly #clock: Clock;
  readonly #events: DriverEvents;
  #inputs: Input[] = [];
  #scheduled = false;
  #stopped = false;
  /** Ticks since the write in flight started; undefined if there is none. */
  #writingTicks: number | undefined;
  /** Ticks since the current snapshot installation started. */
  #installingTicks: number | undefined;
  /** The write in flight may be waiting for space. That is not a stall, and the core has been notified. */
  #isFull = false;
  #cancelTick: () => void = () => undefined;
  #tickDueMs = Number.POSITIVE_INFINITY;
  /** When there was last more to do than heartbeats (D7). */
  #busyMs = 0;
  /** The time of the last tick passed to the core. */
  #lastTickMs = Number.NEGATIVE_INFINITY;

  constructor(options: { raft: Raft; log: LogStore; clock: Clock; events: DriverEvents }) {
    this.#raft = options.raft;
    this.#log = options.log;
    this.#clock = options.clock;
    this.#events = options.events;
  }

  start(): void {
    this.#busyMs = this.#clock.monotonicMs();
    this.#tick();
  }

  /** Nothing more is sent, written or applied. A write in flight finishes on its own. */
  stop(): void {
    this.#stopped = true;
    this.#cancelTick();
    this.#inputs = [];
  }

  status(): RaftStatus {
    return this.#raft.status();
  }

  /** False when the queue is full, or the driver has stopped: the input is dropped (D5). */
  tryPush(input: Input): boolean {
    if (this.#stopped || this.#inputs.length >= peerLimits.inputsMax) return false;
    this.#push(input);
    return true;
  }

  /** Local inputs are always accepted: they are few, and never repeated (D5). */
  notify(input: OwnInput): void {
    this.#push(input);
  }

  /** A write to a full disk may wait for space, which is no stall. */
  onSpace(isFull: boolean): void {
    this.#isFull = isFull;
  }

  #push(input: Input): void {
    if (this.#stopped) return;
    this.#inputs.push(input);
    this.#runSoon();
  }

  #runSoon(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#clock.soon(() => this.#run());
  }

  #tick(): void {
    this.#watchDisk();
    if (this.#stopped) return;
    this.#push({ kind: 'tick', now: this.#clock.monotonicMs() });
    this.#tickAfter(limits.tickMs);
  }

  #tickAfter(delayMs: number): void {
    const now = this.#clock.monotonicMs();
    const stalledMs = now - this.#tickDueMs;
    if (stalledMs >= peerLimits.stallMs) this.#events.onStall(Math.round(stalledMs));
    this.#tickDueMs = now + delayMs;
    this.#cancelTick();
    this.#cancelTick = this.#clock.after(delayMs, () => this.#tick());
  }

  /** Ticks only with heartbeats while the peer is idle (D7). */
  #paceTicks(inputs: readonly Input[]): void {
    const now = this.#clock.monotonicMs();
    const usesDisk = this.#writingTicks !== undefined || this.#installingTicks !== undefined;
    if (usesDisk || !inputs.every(isTickOrHeartbeat)) {
      this.#busyMs = now;
      if (this.#tickDueMs - now > limits.tickMs + 1) this.#tickAfter(limits.tickMs);
    } else if (now - this.#busyMs >= peerLimits.restAfterMs) {
      const restMs = Math.ceil(this.#raft.restsUntilMs - now) + 1; // timers may fire a little early
      if (restMs > limits.tickMs) this.#tickAfter(restMs);
    }
  }

  #step(input: Input): void {
    if (input.kind !== 'tick') return this.#raft.step(input);
    this.#lastTickMs = this.#clock.monotonicMs();
    this.#raft.step({ kind: 'tick', now: this.#lastTickMs });
  }

  /** Reports a stalled write to the core, and stops the peer if the stall lasts (D3). */
  #watchDisk(): void {
    if (this.#installingTicks !== undefined && (this.#installingTicks += 1) >= installTicks) {
      this.#giveUp('installing a snapshot', peerLimits.installGiveUpMs);
    }
    if (this.#writingTicks === undefined || this.#isFull) return;
    this.#writingTicks += 1;
    if (this.#writingTicks === stallTicks) {
      this.#push({ kind: 'diskStalled' });
      this.#events.onDiskStalled(true);
    }
    if (this.#writingTicks < giveUpTicks) return;
    this.#giveUp('a write to the log', peerLimits.diskGiveUpMs);
  }

  #giveUp(what: string, afterMs: number): void {
    const message = `${what} did not finish within ${afterMs} ms: check the disk, then restart this peer`;
    this.#fail(new OrionError('DISK_FAILED', message));
  }

  #run(): void {
    this.#scheduled = false;
    if (this.#stopped) return;
    try {
      const inputs = this.#inputs;
      this.#inputs = [];
      for (const input of inputs) this.#step(input);
      const isOverdue = this.#clock.monotonicMs() - this.#lastTickMs > limits.tickMs;
      if (isOverdue) this.#step({ kind: 'tick', now: this.#lastTickMs }); // D4
      let applied = 0;
      const endMs = this.#clock.monotonicMs() + peerLimits.applyTurnMs;
      const hasTime = (): boolean =>
        applied < peerLimits.applyTurnEntries && this.#clock.monotonicMs() < endMs;
      while (this.#raft.hasReady() && !this.#stopped && hasTime()) {
        const ready = this.#raft.takeReady();
        this.#carryOut(ready);
        applied += ready.apply.length;
      }
      if (this.#stopped) return;
      this.#paceTicks(inputs);
      this.#events.onStatus(this.#raft.status());
      if (this.#raft.hasReady()) this.#runSoon(); // D6
    } catch (error) {
      this.#fail(error);
    }
  }

  #carryOut(ready: Ready): void {
    for (const message of ready.messages) this.#events.send(message);
    if (ready.persist !== undefined) this.#persist(ready.persist);
    for (const load of ready.loads) this.#load(load);
    for (const request of ready.snapshots) this.#events.sendSnapshot(request, this.#raft.status().term);
    if (ready.discard.length > 0) this.#events.discard();
    for (const outcome of ready.proposals) this.#events.onProposal(outcome);
    for (const outcome of ready.transfers) this.#events.onTransfer(outcome);
    for (const outcome of ready.changes) this.#events.onChange(outcome);
    this.#apply(ready.apply);
    for (const outcome of ready.reads) this.#events.onRead(outcome);
  }

  #persist(operation: PersistOperation): void {
    if (operation.install === undefined) return this.#write(operation);
    this.#installingTicks = 0;
    this.#events.install(operation.install).then(
      () => {
        this.#installingTicks = undefined;
        if (!this.#stopped) this.#write(operation);
      },
      (error: unknown) => this.#fail(error),
    );
  }

  #write(operation: PersistOperation): void {
    this.#writingTicks = 0;
    this.#log.persist(operation).then(
      () => {
        const hadStalled = (this.#writingTicks ?? 0) >= stallTicks;
        this.#writingTicks = undefined;
        if (hadStalled && !this.#stopped) this.#events.onDiskStalled(false);
        this.#push({ kind: 'persisted', operation: operation.operation });
        if (operation.install !== undefined && !this.#stopped) this.#events.onInstalled();
      },
      (error: unknown) => this.#fail(error),
    );
  }

  #load(load: LoadRequest): void {
    const { purpose, from, to, bytesMax } = load;
    this.#log.read({ from, to, bytesMax }).then(
      (entries) => this.#push({ kind: 'loaded', purpose, entries }),
      (error: unknown) => this.#fail(error),
    );
  }

  #apply(entries: readonly Entry[]): void {
    let last: Entry | undefined;
    for (const entry of entries) {
      if (!this.#events.apply(entry)) break;
      last = entry;
    }
    if (last === undefined) return;
    assert(last.index > 0, 'entries have an index');
    this.#raft.step({ kind: 'applied', index: asIndex(last.index) });
  }

  #fail(error: unknown): void {
    if (this.#stopped) return;
    this.stop();
    this.#events.onFatal(error);
  }
}
