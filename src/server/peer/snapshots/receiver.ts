// Receives snapshots: stages the state that a leader sends in place of compacted entries.
// Owns: the incoming transfer, and the staged state. Does not own: whether the state is installed (the core),
// and how (the applier).
// V1. There is one transfer at a time. A new offer from the same sender replaces the earlier one. An offer
//     from a new leader replaces it only once the old sender has been silent for `limits.snapshotSilenceMs`:
//     the incoming state is committed under any leader, and another one would have to start from the
//     beginning. An offer of an older term is rejected.
// V2. A state is reported to the core only when it is complete, matches its hash, and is durable. Until the
//     core has decided, no other state is staged, because it would replace that one.
// V3. Chunks that were staged before a link closed or a process exited are not sent again.
// V4. Store operations run sequentially. A failed disk stops the peer; any other error aborts the transfer.
// V5. When the disk is full, the staged state is deleted, complete or not: the log needs the space, and there
//     may be no other way to free any. Only a state reported to the core stays, because it replaces the one
//     in use.

import type { RaftStatus } from '../../../../raft/status.ts';
import { asIndex, type Snapshot, type StoreId, type Term } from '../../../../raft/types.ts';
import { unreachable } from '../../../lib/assert.ts';
import type { Clock } from '../../../lib/clock.ts';
import { isOrionError, messageOf } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import type { Log } from '../../../lib/log.ts';
import { peerLimits } from '../limits.ts';
import type {
  SnapshotChunk,
  SnapshotReceiverMessage,
  SnapshotSenderMessage,
  SnapshotSink,
  SnapshotStore,
} from './ports.ts';

const diskIsFull = 'the disk of the receiver is full';

type Offer = Extract<SnapshotSenderMessage, { kind: 'snapshotOffer' }>;

export interface SnapshotReceiverOptions {
  readonly store: Pick<SnapshotStore, 'stage' | 'discard'>;
  readonly clock: Clock;
  readonly status: () => RaftStatus;
  /** Whether the disk is too full for another state. */
  readonly isFull: () => boolean;
  readonly send: (to: StoreId, message: SnapshotReceiverMessage) => boolean;
  /** Gets a state that is complete, verified and durable (V2). */
  readonly onReceived: (term: Term, snapshot: Snapshot) => void;
  readonly logger: Log;
  readonly onFatal: (error: unknown) => void;
}

interface Receiving {
  readonly from: StoreId;
  readonly offer: Offer;
  /** Present once the store is ready for chunks. */
  sink: SnapshotSink | undefined;
  /** The number of the next chunk. */
  next: number;
  /** Pending store operations: staging, chunks, the end. */
  waiting: number;
  /** Time of the sender's last message (monotonic ms). */
  heardMs: number;
}

type State =
  | { readonly kind: 'idle' }
  | { readonly kind: 'receiving'; readonly it: Receiving }
  /** The core has it, and decides. */
  | { readonly kind: 'handedOver' }
  | { readonly kind: 'stopped' };

export class SnapshotReceiver {
  readonly #options: SnapshotReceiverOptions;
  #state: State = { kind: 'idle' };
  /** Runs the operations of the store one after another (V4). */
  #work: Promise<void> = Promise.resolve();

  constructor(options: SnapshotReceiverOptions) {
    this.#options = options;
  }

  /** Chunks received of the incoming snapshot. */
  get received(): number | undefined {
    return this.#state.kind === 'receiving' ? this.#state.it.next : undefined;
  }

  onMessage(from: StoreId, message: SnapshotSenderMessage): void {
    if (message.kind === 'snapshotOffer') return this.#onOffer(from, message);
    const it = this.#state.kind === 'receiving' ? this.#state.it : undefined;
    if (it?.from !== from || it.offer.transfer !== message.transfer) return;
    it.heardMs = this.#options.clock.monotonicMs();
    switch (message.kind) {
      case 'snapshotChunk':
        return this.#onChunk(it, message);
      case 'snapshotEnd':
        return this.#onEnd(it, message.chunks);
      case 'snapshotCancelled':
        return this.#leave(it);
      default:
        unreachable(message);
    }
  }

  onLinkDown(storeId: StoreId): void {
    if (this.#state.kind === 'receiving' && this.#state.it.from === storeId) this.#leave(this.#state.it);
  }

  /** The disk is full, or has space again (V5). */
  onSpace(full: boolean): void {
    const { kind } = this.#state;
    if (!full || kind === 'handedOver' || kind === 'stopped') return;
    if (this.#state.kind === 'receiving') this.#fail(this.#state.it, diskIsFull);
    this.#do(() => this.#options.store.discard());
  }

  /** The snapshot has replaced the state, and the log restarts after it. */
  onInstalled(): void {
    if (this.#state.kind === 'handedOver') this.#state = { kind: 'idle' };
  }

  /** The core does not need the snapshot. */
  onDiscarded(): void {
    this.#do(async () => {
      await this.#options.store.discard();
      if (this.#state.kind === 'handedOver') this.#state = { kind: 'idle' };
    });
  }

  /** Resolves when no store operation is pending. */
  async stop(): Promise<void> {
    if (this.#state.kind === 'receiving') this.#leave(this.#state.it);
    this.#state = { kind: 'stopped' };
    await this.#work;
  }

  #onOffer(from: StoreId, offer: Offer): void {
    const { transfer, snapshot } = offer;
    const { term: ownTerm, commit, durable } = this.#options.status();
    const refusal = this.#refusal(from, offer, ownTerm);
    if (refusal !== undefined) {
      this.#options.send(from, { kind: 'snapshotFailed', transfer, reason: refusal });
      return;
    }
    const held = asIndex(Math.min(commit, durable));
    if (snapshot.index <= held) {
      this.#options.send(from, { kind: 'snapshotAccept', transfer, from: undefined, index: held });
      return;
    }
    if (this.#state.kind === 'receiving') this.#leave(this.#state.it); // V1
    const heardMs = this.#options.clock.monotonicMs();
    const it: Receiving = { from, offer, sink: undefined, next: 0, waiting: 1, heardMs };
    this.#state = { kind: 'receiving', it };
    this.#do(async () => {
      if (!this.#isCurrent(it)) return;
      it.sink = await this.#options.store.stage(snapshot);
      it.next = it.sink.received; // V3
      it.waiting -= 1;
      this.#options.logger({ index: snapshot.index, parts: it.next }, 'receiving a snapshot');
      this.#reply(it, { kind: 'snapshotAccept', transfer, from: it.next, index: held });
    }, it);
  }

  /** Returns why an offer is rejected: there is one transfer at a time (V1). */
  #refusal(from: StoreId, { term }: Offer, ownTerm: Term): string | undefined {
    if (this.#state.kind === 'stopped') return 'the receiver is stopping';
    if (this.#state.kind === 'handedOver') return 'the receiver is still busy with another snapshot';
    const it = this.#state.kind === 'receiving' ? this.#state.it : undefined;
    const newest = Math.max(ownTerm, it?.offer.term ?? 0);
    if (term < newest) return `term ${term} is over: the current term is ${newest}`;
    if (it !== undefined && it.from !== from && this.#isAlive(it))
      return 'still receiving a snapshot from another peer';
    return this.#options.isFull() ? diskIsFull : undefined;
  }

  /** The transfer waits for the local store, or the sender has not been silent for long. */
  #isAlive({ waiting, heardMs }: Receiving): boolean {
    return waiting > 0 || this.#options.clock.monotonicMs() - heardMs < limits.snapshotSilenceMs;
  }

  #onChunk(it: Receiving, chunk: SnapshotChunk): void {
    if (it.sink === undefined || chunk.number !== it.next || it.waiting >= peerLimits.snapshotWindowChunks) {
      return this.#fail(it, `received chunk ${chunk.number}, expected ${it.next}`);
    }
    const { sink, offer } = it;
    const { number, bytes, checksum } = chunk;
    it.next += 1;
    it.waiting += 1;
    this.#do(async () => {
      if (!this.#isCurrent(it)) return;
      await sink.write({ number, bytes, checksum });
      it.waiting -= 1;
      this.#reply(it, { kind: 'snapshotChunkTaken', transfer: offer.transfer, number });
    }, it);
  }

  #onEnd(it: Receiving, chunks: number): void {
    const { sink, offer } = it;
    if (sink === undefined || chunks !== it.next) {
      return this.#fail(it, `expected ${chunks} chunks, received ${it.next}`);
    }
    it.waiting += 1;
    this.#do(async () => {
      if (!this.#isCurrent(it)) return;
      await sink.finish();
      await this.#close(it);
      if (this.#isCurrent(it)) this.#handOver(it, offer);
    }, it);
  }

  /** Reports the state to the core, and stages no other until the core has decided (V2). */
  #handOver(it: Receiving, { transfer, term, snapshot }: Offer): void {
    this.#state = { kind: 'handedOver' };
    this.#options.onReceived(term, snapshot);
    this.#options.send(it.from, { kind: 'snapshotTaken', transfer, index: snapshot.index });
  }

  #isCurrent(it: Receiving): boolean {
    return this.#state.kind === 'receiving' && this.#state.it === it;
  }

  #reply(it: Receiving, message: SnapshotReceiverMessage): void {
    if (this.#isCurrent(it)) this.#options.send(it.from, message);
  }

  #fail(it: Receiving, reason: string): void {
    if (!this.#isCurrent(it)) return;
    const { transfer } = it.offer;
    this.#options.send(it.from, {
      kind: 'snapshotFailed',
      transfer,
      reason: reason.slice(0, limits.linkTextCharsMax),
    });
    this.#leave(it);
  }

  /** Ends the transfer. The staged chunks stay (V3, except for V5). */
  #leave(it: Receiving): void {
    this.#state = { kind: 'idle' };
    this.#do(() => this.#close(it));
  }

  async #close(it: Receiving): Promise<void> {
    const { sink } = it;
    it.sink = undefined;
    await sink?.close();
  }

  /** V4. `it`: the transfer to abort if `work` fails. */
  #do(work: () => Promise<void>, it?: Receiving): void {
    this.#work = this.#work.then(work).catch((error: unknown) => {
      const isFatal = it === undefined || !isOrionError(error) || error.code === 'DISK_FAILED';
      if (isFatal) return this.#options.onFatal(error);
      if (!this.#isCurrent(it)) return;
      this.#fail(it, messageOf(error));
      if (error.code === 'DISK_FULL') this.#do(() => this.#options.store.discard()); // V5
    });
  }
}
