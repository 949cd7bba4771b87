// Queues the items of one signal, and sends them in batches, one request at a time. No method waits for the receiver, and every
// item ends up counted as sent or dropped, or is returned by `close`.
//
// Why not the OpenTelemetry SDK: it adds 14 MB or more to each process.

import { backoffMs } from '../../lib/backoff.ts';
import type { Clock } from '../../lib/clock.ts';
import type { ExportStats, Signal } from '../../protocol/agent/otel.ts';
import { encodeRequest, type Item } from './encoding.ts';
import { otlpLimits } from './limits.ts';
import type { Outcome } from './receiver.ts';

export interface ExporterOptions {
  readonly post: (signal: Signal, body: string, abort: AbortSignal) => Promise<Outcome>;
  readonly clock: Clock;
  readonly random: () => number;
}

type Phase =
  | { readonly kind: 'idle' | 'closed' }
  | { readonly kind: 'collecting' | 'sending' | 'backingOff'; readonly cancel: () => void };

/** The first items of the queue. */
interface Batch {
  readonly items: readonly Item[];
  readonly bytes: number;
  readonly deadlineMs: number;
}

const byteLength = ({ resource, json }: Item): number => resource.length + Buffer.byteLength(json);

export class Exporter {
  readonly #signal: Signal;
  readonly #options: ExporterOptions;
  readonly #queue: Item[] = [];
  #phase: Phase = { kind: 'idle' };
  #queuedBytes = 0;
  #sent = 0;
  #dropped = 0;
  /** Consecutive requests that could be retried. */
  #failures = 0;
  #error: string | undefined;

  constructor(signal: Signal, options: ExporterOptions) {
    this.#signal = signal;
    this.#options = options;
  }

  get stats(): ExportStats {
    return {
      signal: this.#signal,
      sent: this.#sent,
      dropped: this.#dropped,
      queuedBytes: this.#queuedBytes,
      error: this.#error,
    };
  }

  /** The receiver works, but is behind. A producer that has its own buffer should wait. */
  get isBehind(): boolean {
    return this.#failures === 0 && this.#queuedBytes > otlpLimits.queueBytesMax / 2;
  }

  add(item: Item): void {
    const bytes = byteLength(item);
    if (bytes > otlpLimits.batchBytesMax || this.#queuedBytes + bytes > otlpLimits.queueBytesMax)
      return this.countDropped(item.count ?? 1);
    this.#queue.push(item);
    this.#queuedBytes += bytes;
    this.#schedule();
  }

  countDropped(count: number): void {
    this.#dropped += count;
  }

  /** Aborts the request in flight, and returns the items that the receiver has not acknowledged. */
  close(): readonly Item[] {
    if ('cancel' in this.#phase) this.#phase.cancel();
    this.#phase = { kind: 'closed' };
    return this.#queue;
  }

  #schedule(): void {
    const send = (): void => void this.#send(this.#nextBatch());
    if (this.#phase.kind === 'idle' && this.#queue.length > 0)
      this.#phase = { kind: 'collecting', cancel: this.#options.clock.after(otlpLimits.batchMs, send) };
    if (this.#phase.kind === 'collecting' && this.#queuedBytes >= otlpLimits.batchBytesMax) {
      this.#phase.cancel();
      send();
    }
  }

  #nextBatch(): Batch {
    const items: Item[] = [];
    let bytes = 0;
    for (const item of this.#queue) {
      const total = bytes + byteLength(item);
      if (total > otlpLimits.batchBytesMax) break;
      items.push(item);
      bytes = total;
    }
    return { items, bytes, deadlineMs: this.#options.clock.monotonicMs() + otlpLimits.retryMsMax };
  }

  async #send(batch: Batch): Promise<void> {
    const { post, clock } = this.#options;
    const request = new AbortController();
    const cancelTimeout = clock.after(otlpLimits.timeoutMs, () =>
      request.abort(new Error(`no response within ${otlpLimits.timeoutMs / 1_000} s`)),
    );
    this.#phase = { kind: 'sending', cancel: () => request.abort() };
    const outcome = await post(this.#signal, encodeRequest(this.#signal, batch.items), request.signal);
    cancelTimeout();
    this.#onOutcome(batch, outcome);
  }

  #onOutcome(batch: Batch, outcome: Outcome): void {
    if (this.#phase.kind === 'closed') return;
    this.#error = outcome.error;
    this.#failures = outcome.kind === 'retry' ? this.#failures + 1 : 0;
    if (outcome.kind !== 'retry') return this.#settle(batch, outcome);
    const { clock, random } = this.#options;
    const delayMs = Math.max(
      backoffMs(this.#failures - 1, random(), otlpLimits.backoff),
      Math.min(outcome.afterMs, otlpLimits.retryMsMax),
    );
    const retry = (): void =>
      clock.monotonicMs() < batch.deadlineMs ? void this.#send(batch) : this.#settle(batch, outcome);
    this.#phase = { kind: 'backingOff', cancel: clock.after(delayMs, retry) };
  }

  #settle({ items, bytes }: Batch, outcome: Outcome): void {
    const count = items.reduce((sum, item) => sum + (item.count ?? 1), 0);
    const sent = outcome.kind === 'accepted' ? Math.max(0, count - outcome.rejected) : 0;
    this.#sent += sent;
    this.#dropped += count - sent;
    this.#queue.splice(0, items.length);
    this.#queuedBytes -= bytes;
    if (sent > 0) for (const { onSent } of items) onSent?.();
    this.#phase = { kind: 'idle' };
    this.#schedule();
  }
}
