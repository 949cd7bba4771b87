// Detours: when one connection of a link stalls, its small messages also travel over the other two.
// TCP doubles its retransmission time-out with each loss in a row, so heavy packet loss stops a connection for seconds, but rarely all
// three at once. Node cannot set that time-out, and a new connection needs more packets to arrive than a retransmission does.
// Both sides number the messages of a connection by counting them. Pings carry the counts as receipts.
//
// D1. Messages are delivered once and in order, whichever way they come.
// D2. A message is copied at most once, and at most `limits.detourBytesMax` of a connection are copied ahead of its receipts.
// D3. Nothing is copied while receipts advance. They do not wait for a disk, and time is counted in own ticks.

import type { Clock } from '../lib/clock.ts';
import { limits } from '../lib/limits.ts';
import { encodeFrame, FrameDecoder } from './frames.ts';
import { type Purpose, purposes } from './handshake.ts';
import { asFields, isCount } from './shapes.ts';

export interface DetourOptions {
  readonly clock: Clock;
  /** May drop the frame. */
  readonly send: (via: Purpose, frame: Uint8Array) => void;
  readonly deliver: (value: unknown) => void;
  readonly onInvalid: () => void;
}

interface Numbered {
  readonly number: number;
  readonly frame: Uint8Array;
}

/** The messages that one connection has sent and that have no receipt yet. */
class Outbox {
  #kept: Numbered[] = [];
  #keptBytes = 0;
  #sent = 0;
  #received = 0;
  #copied = 0;
  #stalledTicks = 0;

  get isEmpty(): boolean {
    return this.#received >= this.#sent;
  }

  add(frame: Uint8Array): void {
    this.#sent += 1;
    if (frame.length > limits.detourBytesMax || this.#keptBytes + frame.length > limits.detourKeptBytesMax)
      return;
    this.#kept.push({ number: this.#sent, frame });
    this.#keptBytes += frame.length;
  }

  onReceipt(received: number): void {
    if (received <= this.#received) return;
    this.#received = received;
    this.#stalledTicks = 0;
    this.#kept = this.#kept.filter(({ number }) => number > received);
    this.#keptBytes = this.#kept.reduce((sum, { frame }) => sum + frame.length, 0);
  }

  /** The messages to copy now. Those behind one that was not kept have to wait for it (D1). */
  tick(): readonly Numbered[] {
    if (!this.isEmpty) this.#stalledTicks += 1;
    if (this.#stalledTicks < limits.detourAfterTicks) return [];
    const due: Numbered[] = [];
    let bytes = 0;
    for (const [i, message] of this.#kept.entries()) {
      bytes += message.frame.length;
      if (bytes > limits.detourBytesMax || message.number !== this.#received + 1 + i) break;
      if (message.number > this.#copied) due.push(message);
    }
    this.#copied = due.at(-1)?.number ?? this.#copied;
    return due;
  }
}

export class Detours {
  readonly #options: DetourOptions;
  readonly #outboxes = { control: new Outbox(), data: new Outbox(), snapshot: new Outbox() };
  /** Messages that came over their own connection. */
  readonly #arrived = { control: 0, data: 0, snapshot: 0 };
  readonly #delivered = { control: 0, data: 0, snapshot: 0 };
  readonly #owesReceipt = new Set<Purpose>();
  #cancelTick: (() => void) | undefined;

  constructor(options: DetourOptions) {
    this.#options = options;
  }

  ping(): Uint8Array {
    return encodeFrame({ kind: 'ping', received: this.#delivered });
  }

  /** The connection has taken a message. */
  onSent(purpose: Purpose, frame: Uint8Array): void {
    this.#outboxes[purpose].add(frame);
    this.#tickLater();
  }

  onFrame(via: Purpose, value: unknown): void {
    const fields = asFields(value);
    if (fields?.['kind'] === 'ping') return this.#onReceipts(asFields(fields['received']) ?? {});
    this.#tickLater();
    if (fields?.['kind'] === 'copy') return this.#onCopy(fields);
    this.#owesReceipt.add(via);
    this.#arrived[via] += 1;
    this.#maybeDeliver(via, this.#arrived[via], value);
  }

  stop(): void {
    this.#cancelTick?.();
  }

  #onReceipts(received: Readonly<Record<string, unknown>>): void {
    for (const purpose of purposes) {
      const count = received[purpose];
      if (isCount(count)) this.#outboxes[purpose].onReceipt(count);
    }
  }

  #onCopy({ of, number, frame }: Readonly<Record<string, unknown>>): void {
    const purpose = purposes.find((known) => known === of);
    const decoder = new FrameDecoder();
    if (frame instanceof Uint8Array) decoder.push(Buffer.from(frame));
    const decoded = decoder.next();
    if (purpose === undefined || !isCount(number) || decoded.kind !== 'frame')
      return this.#options.onInvalid();
    for (const via of purposes) this.#owesReceipt.add(via); // the stall may be on the way back
    this.#maybeDeliver(purpose, number, decoded.value);
  }

  /** D1. A copy that comes too early can be ignored, because its original still comes. */
  #maybeDeliver(purpose: Purpose, number: number, value: unknown): void {
    if (number !== this.#delivered[purpose] + 1) return;
    this.#delivered[purpose] = number;
    this.#options.deliver(value);
  }

  #tickLater(): void {
    this.#cancelTick ??= this.#options.clock.after(limits.detourTickMs, () => this.#tick());
  }

  #tick(): void {
    const { send } = this.#options;
    this.#cancelTick = undefined;
    for (const via of this.#owesReceipt) send(via, this.ping());
    this.#owesReceipt.clear();
    for (const purpose of purposes) {
      const outbox = this.#outboxes[purpose];
      for (const message of outbox.tick()) {
        const copy = encodeFrame({ kind: 'copy', of: purpose, ...message });
        for (const via of purposes) if (via !== purpose) send(via, copy);
      }
      if (!outbox.isEmpty) this.#tickLater();
    }
  }
}
