// One transfer of a snapshot to one peer, on the sender's side: an offer, the chunks from the one that the receiver asks for, an end.
// Owns: the chunks in flight. Does not own: the source, and when another transfer may begin.
//
// T1. A transfer ends exactly once: with the index that the receiver holds, or with the reason of its failure.
// T2. At most `limits.snapshotWindowChunks` chunks are sent and not acknowledged. All transfers share one rate limiter.
// T3. The transfer fails if the receiver is silent for `limits.snapshotSilenceMs`.
// T4. A receiver that meanwhile holds enough, from any peer, gets no chunks.

import type { LogIndex, Term } from '../../../../raft/types.ts';
import { unreachable } from '../../../lib/assert.ts';
import type { Clock } from '../../../lib/clock.ts';
import { messageOf } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import { peerLimits } from '../limits.ts';
import type { RateLimiter } from '../rate-limiter.ts';
import type { Lease } from './kept-snapshot.ts';
import type { SnapshotReceiverMessage, SnapshotSenderMessage } from './ports.ts';

export type TransferEnd =
  | { readonly kind: 'held'; readonly index: LogIndex }
  | { readonly kind: 'failed'; readonly reason: string };

export interface TransferOptions {
  readonly transfer: number;
  /** The term in which the sender leads. */
  readonly term: Term;
  /** A receiver that has this index needs no snapshot. */
  readonly atLeast: LogIndex;
  readonly source: Lease['source'];
  readonly clock: Clock;
  readonly rateLimiter: RateLimiter;
  readonly send: (message: SnapshotSenderMessage) => boolean;
  readonly onEnd: (end: TransferEnd) => void;
}

type State =
  | { readonly kind: 'offered' }
  /** Chunks before `next` are sent, those before `taken` arrived. */
  | { readonly kind: 'sending'; next: number; taken: number }
  /** All chunks are sent, and the receiver is verifying them. */
  | { readonly kind: 'sent' }
  | { readonly kind: 'ended' };

export class SnapshotTransfer {
  readonly #options: TransferOptions;
  #state: State = { kind: 'offered' };
  #reading = false;
  #cancelSilence: () => void = () => undefined;
  #cancelPause: () => void = () => undefined;

  constructor(options: TransferOptions) {
    this.#options = options;
  }

  start(): void {
    const { transfer, term, source } = this.#options;
    this.#restartTimeout();
    this.#send({ kind: 'snapshotOffer', transfer, term, snapshot: source.snapshot });
  }

  /** Handles a message from the receiver. */
  onMessage(message: SnapshotReceiverMessage): void {
    if (this.#state.kind === 'ended') return;
    this.#restartTimeout();
    switch (message.kind) {
      case 'snapshotAccept':
        if (this.#state.kind !== 'offered') return;
        if (message.from === undefined) return this.#end({ kind: 'held', index: message.index });
        if (message.index >= this.#options.atLeast) return this.#spare(message.index); // T4
        this.#state = { kind: 'sending', next: message.from, taken: message.from };
        return this.#pump();
      case 'snapshotChunkTaken':
        if (this.#state.kind !== 'sending' || message.number !== this.#state.taken) return;
        this.#state.taken += 1;
        return this.#pump();
      case 'snapshotTaken':
        return this.#end({ kind: 'held', index: message.index });
      case 'snapshotFailed':
        return this.#end({ kind: 'failed', reason: message.reason });
      default:
        unreachable(message);
    }
  }

  /** Aborts the transfer and notifies the receiver. */
  stop(reason: string): void {
    if (this.#state.kind === 'ended') return;
    this.#cancel(reason);
    this.#end({ kind: 'failed', reason });
  }

  #spare(index: LogIndex): void {
    this.#cancel('the receiver does not need the snapshot');
    this.#end({ kind: 'held', index });
  }

  #cancel(reason: string): void {
    const { transfer, send } = this.#options;
    send({ kind: 'snapshotCancelled', transfer, reason: reason.slice(0, limits.linkTextCharsMax) });
  }

  /** Reads the next chunk if the window allows it, and sends it when the rate limit does. */
  #pump(): void {
    const state = this.#state;
    if (state.kind !== 'sending' || this.#reading) return;
    if (state.next - state.taken >= peerLimits.snapshotWindowChunks) return; // T2
    this.#reading = true;
    const { transfer, source, rateLimiter, clock } = this.#options;
    source.read(state.next).then(
      (chunk) => {
        if (this.#state !== state) return;
        if (chunk === undefined) {
          this.#state = { kind: 'sent' };
          this.#send({ kind: 'snapshotEnd', transfer, chunks: state.next });
          return;
        }
        this.#cancelPause = clock.after(rateLimiter.take(chunk.bytes.length), () => {
          this.#reading = false;
          state.next += 1;
          this.#send({ kind: 'snapshotChunk', transfer, ...chunk });
          this.#pump();
        });
      },
      (error: unknown) => this.stop(`the state cannot be read: ${messageOf(error)}`),
    );
  }

  /** Fails the transfer if the receiver stays silent (T3). */
  #restartTimeout(): void {
    this.#cancelSilence();
    this.#cancelSilence = this.#options.clock.after(limits.snapshotSilenceMs, () =>
      this.stop('timed out waiting for the receiver'),
    );
  }

  #send(message: SnapshotSenderMessage): void {
    if (this.#state.kind === 'ended' || this.#options.send(message)) return;
    this.#end({ kind: 'failed', reason: 'the link cannot accept more data' });
  }

  #end(end: TransferEnd): void {
    if (this.#state.kind === 'ended') return;
    this.#state = { kind: 'ended' };
    this.#cancelSilence();
    this.#cancelPause();
    this.#options.onEnd(end);
  }
}
