// Sends snapshots: a leader streams its state to followers that need compacted entries.
// Owns: the transfers, and their queue. Does not own: which follower needs one (the core), which state is
// read (KeptSnapshot), its division into chunks (the store).
// N1. Each request gets exactly one `onSent`: with the index that the follower has, or undefined.
// N2. At most `limits.snapshotSendsMax` transfers run at once; further requests wait in order. Together they
//     send at most `limits.snapshotBytesPerSecond`, so that writes continue.
// N3. A transfer is aborted when its link closes or this peer stops. When this peer steps down, queued
//     transfers are aborted, but running ones continue: a committed state stays committed under any leader.
//     If each new leader started again, no follower would catch up while leaders change faster than a
//     transfer completes.
// N4. All transfers are aborted if this peer's state differs from the others': two states with the same error
//     would look correct.

import type { RaftStatus } from '../../../../raft/status.ts';
import type { LogIndex, SnapshotRequest, StoreId, Term } from '../../../../raft/types.ts';
import { assert } from '../../../lib/assert.ts';
import type { Clock } from '../../../lib/clock.ts';
import { messageOf } from '../../../lib/errors.ts';
import type { Log } from '../../../lib/log.ts';
import { peerLimits } from '../limits.ts';
import { RateLimiter } from '../rate-limiter.ts';
import { KeptSnapshot, type Lease } from './kept-snapshot.ts';
import type { SnapshotReceiverMessage, SnapshotSenderMessage, SnapshotStore } from './ports.ts';
import { SnapshotTransfer, type TransferEnd } from './transfer.ts';

export interface SnapshotSenderOptions {
  readonly store: Pick<SnapshotStore, 'openSnapshot'>;
  readonly clock: Clock;
  readonly send: (to: StoreId, message: SnapshotSenderMessage) => boolean;
  /** Is called once for each request: with the index that the follower has, or undefined (N1). */
  readonly onSent: (to: StoreId, index: LogIndex | undefined) => void;
  readonly logger: Log;
}

/** One request, from the moment it is asked. */
interface Sending {
  readonly atLeast: LogIndex;
  readonly term: Term;
  /** Absent while it waits for its turn or for the state. */
  transfer: { readonly id: number; readonly run: SnapshotTransfer } | undefined;
  lease: Lease | undefined;
}

export class SnapshotSender {
  readonly #options: SnapshotSenderOptions;
  readonly #rateLimiter: RateLimiter;
  readonly #sendings = new Map<StoreId, Sending>();
  /** Transfers that have left the queue. */
  readonly #running = new Set<StoreId>();
  readonly #kept: KeptSnapshot;
  #lastId = 0;

  constructor(options: SnapshotSenderOptions) {
    this.#options = options;
    this.#kept = new KeptSnapshot(options);
    this.#rateLimiter = new RateLimiter({
      clock: options.clock,
      bytesPerSecond: peerLimits.snapshotBytesPerSecond,
    });
  }

  /** `term`: that this peer leads. */
  request({ to, atLeast }: SnapshotRequest, term: Term): void {
    assert(!this.#sendings.has(to), 'N1: at most one is in flight to each follower');
    this.#sendings.set(to, { atLeast, term, transfer: undefined, lease: undefined });
    this.#startNext();
  }

  onMessage(from: StoreId, message: SnapshotReceiverMessage): void {
    const transfer = this.#sendings.get(from)?.transfer;
    if (transfer?.id === message.transfer) transfer.run.onMessage(message);
  }

  onLinkDown(storeId: StoreId): void {
    this.#stopSending(storeId, 'the link is down');
  }

  /** Aborts the queued transfers when this peer steps down. Running ones continue (N3). */
  onStatus({ role, term }: RaftStatus): void {
    for (const [to, sending] of this.#sendings) {
      const isOver = role !== 'leader' || sending.term !== term;
      if (isOver && sending.transfer === undefined)
        this.#stopSending(to, 'this peer is no longer the leader');
    }
    if (role !== 'leader' && this.#sendings.size === 0) this.#kept.drop();
  }

  /** N4. The state of this peer differs. */
  onDiffers(): void {
    for (const to of this.#sendings.keys()) this.#stopSending(to, 'the state of this peer is not trusted');
    this.#kept.drop();
  }

  stop(): Promise<void> {
    for (const to of this.#sendings.keys()) this.#stopSending(to, 'this peer is stopping');
    return this.#kept.close();
  }

  #startNext(): void {
    for (const [to, sending] of this.#sendings) {
      if (this.#running.size >= peerLimits.snapshotSendsMax) return; // N2
      if (this.#running.has(to)) continue;
      this.#running.add(to);
      void this.#start(to, sending);
    }
  }

  async #start(to: StoreId, sending: Sending): Promise<void> {
    try {
      const lease = await this.#kept.acquire(sending.atLeast);
      if (this.#sendings.get(to) !== sending) return lease.release();
      sending.lease = lease;
      this.#begin(to, sending, lease.source);
    } catch (error) {
      if (this.#sendings.get(to) === sending) this.#finish(to, { kind: 'failed', reason: messageOf(error) });
    }
  }

  #begin(to: StoreId, sending: Sending, source: Lease['source']): void {
    const { clock, send, logger } = this.#options;
    this.#lastId += 1;
    const id = this.#lastId;
    const run = new SnapshotTransfer({
      transfer: id,
      term: sending.term,
      atLeast: sending.atLeast,
      source,
      clock,
      rateLimiter: this.#rateLimiter,
      send: (message) => send(to, message),
      onEnd: (end) => this.#finish(to, end),
    });
    sending.transfer = { id, run };
    logger({ to, index: source.snapshot.index }, 'offering a snapshot');
    run.start();
  }

  #stopSending(to: StoreId, reason: string): void {
    const sending = this.#sendings.get(to);
    if (sending?.transfer !== undefined) sending.transfer.run.stop(reason);
    else this.#finish(to, { kind: 'failed', reason });
  }

  #finish(to: StoreId, end: TransferEnd): void {
    const sending = this.#sendings.get(to);
    if (sending === undefined) return;
    this.#sendings.delete(to);
    this.#running.delete(to);
    sending.lease?.release();
    const { onSent, logger } = this.#options;
    if (end.kind === 'held') logger({ to, index: end.index }, 'snapshot transfer completed');
    else logger({ to, reason: end.reason }, 'snapshot transfer failed');
    onSent(to, end.kind === 'held' ? end.index : undefined);
    this.#startNext();
  }
}
