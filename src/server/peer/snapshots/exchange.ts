// The snapshot exchange of a peer: it passes each message to the sender (as a leader) or the receiver (as a follower).

import type { RaftStatus } from '../../../../raft/status.ts';
import type { LogIndex, Snapshot, SnapshotRequest, StoreId, Term } from '../../../../raft/types.ts';
import { unreachable } from '../../../lib/assert.ts';
import type { Clock } from '../../../lib/clock.ts';
import type { Log } from '../../../lib/log.ts';
import type { SnapshotReceiverMessage, SnapshotSenderMessage, SnapshotStore } from './ports.ts';
import { SnapshotReceiver } from './receiver.ts';
import { SnapshotSender } from './sender.ts';

export interface SnapshotExchangeOptions {
  readonly store: SnapshotStore;
  readonly clock: Clock;
  readonly status: () => RaftStatus;
  /** Whether the disk is too full for another state. */
  readonly isFull: () => boolean;
  readonly send: (to: StoreId, message: SnapshotReceiverMessage | SnapshotSenderMessage) => boolean;
  readonly onSent: (storeId: StoreId, index: LogIndex | undefined) => void;
  readonly onReceived: (term: Term, snapshot: Snapshot) => void;
  readonly logger: Log;
  readonly onFatal: (error: unknown) => void;
}

export class SnapshotExchange {
  readonly #sender: SnapshotSender;
  readonly #receiver: SnapshotReceiver;

  constructor(options: SnapshotExchangeOptions) {
    this.#sender = new SnapshotSender(options);
    this.#receiver = new SnapshotReceiver(options);
  }

  /** Chunks received of the snapshot in progress; undefined if there is none. */
  get received(): number | undefined {
    return this.#receiver.received;
  }

  /** The core asks for a snapshot to be sent; this peer leads `term`. */
  request(request: SnapshotRequest, term: Term): void {
    this.#sender.request(request, term);
  }

  onMessage(from: StoreId, message: SnapshotReceiverMessage | SnapshotSenderMessage): void {
    switch (message.kind) {
      case 'snapshotAccept':
      case 'snapshotChunkTaken':
      case 'snapshotTaken':
      case 'snapshotFailed':
        return this.#sender.onMessage(from, message);
      case 'snapshotOffer':
      case 'snapshotChunk':
      case 'snapshotEnd':
      case 'snapshotCancelled':
        return this.#receiver.onMessage(from, message);
      default:
        unreachable(message);
    }
  }

  onLinkDown(storeId: StoreId): void {
    this.#sender.onLinkDown(storeId);
    this.#receiver.onLinkDown(storeId);
  }

  onStatus(status: RaftStatus): void {
    this.#sender.onStatus(status);
  }

  /** The state of this peer is found to differ from the others'. */
  onDiffers(): void {
    this.#sender.onDiffers();
  }

  /** The disk is full, or has space again. */
  onSpace(full: boolean): void {
    this.#receiver.onSpace(full);
  }

  /** The received snapshot has replaced the state, and the log restarts after it. */
  onInstalled(): void {
    this.#receiver.onInstalled();
  }

  /** The core does not need the snapshot that it was given. */
  onDiscarded(): void {
    this.#receiver.onDiscarded();
  }

  /** Resolves when neither part uses the store any more. */
  async stop(): Promise<void> {
    await Promise.all([this.#sender.stop(), this.#receiver.stop()]);
  }
}
