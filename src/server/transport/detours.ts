// Detours: when one connection of a link stalls, its small messages also travel over the other two.
// TCP doubles its retransmission time-out with each loss in a row, so heavy packet loss stops a connection for seconds, but rarely all
// three at once. Node cannot set that time-out, and a new connection needs more packets to arrive than a retransmission does.
// Both sides number the messages of a connection by counting them. Pings carry the counts as receipts.
// Finding a stall quickly takes a timer and frequent receipts, so a link has them only during an alert. A sign of a stall raises the
// alert on both sides: unanswered control messages, or a regular ping that lacks the receipt for an old message.
//
// D1. Messages are delivered once and in order, whichever way they come.
// D2. A message is copied at most once, and at most `limits.detourBytesMax` of a connection are copied ahead of its receipts.
// D3. Nothing is copied while receipts advance. They do not wait for a disk, and time is counted in own ticks.
// D4. Without an alert, detours set no timer and send nothing. An alert ends `limits.detourAlertMs` after the last stall.

import type { Clock } from '../../lib/clock.ts';
import { encodeFrame, FrameDecoder } from './frames.ts';
import { type Purpose, purposes } from './handshake.ts';
import { transportLimits } from './limits.ts';
import { asFields, isCount } from './shapes.ts';

export interface DetourOptions {
  readonly clock: Clock;
  /** May drop the frame. */
  readonly send: (via: Purpose, frame: Uint8Array) => void;
  readonly deliver: (value: unknown) => void;
  readonly onInvalid: () => void;
}

const stallMs = transportLimits.detourAfterTicks * transportLimits.detourTickMs;

interface Sent {
  readonly number: number;
  readonly frame: Uint8Array;
  readonly atMs: number;
}

/** The latest messages that one connection has sent and that have no receipt yet. */
class Outbox {
  readonly #kept: Sent[] = [];
  #keptBytes = 0;
  #sent = 0;
  #received = 0;
  #copied = 0;
  #stalledTicks = 0;

  get isEmpty(): boolean {
    return this.#received >= this.#sent;
  }

  get isStalled(): boolean {
    return this.#stalledTicks >= transportLimits.detourAfterTicks;
  }

  get oldestMs(): number {
    return this.#kept[0]?.atMs ?? Infinity;
  }

  add(frame: Uint8Array, atMs: number): void {
    this.#sent += 1;
    if (frame.length > transportLimits.detourBytesMax) return;
    this.#kept.push({ number: this.#sent, frame, atMs });
    this.#keptBytes += frame.length;
    while (this.#keptBytes > transportLimits.detourKeptBytesMax) this.#dropOldest();
  }

  onReceipt(received: number): void {
    if (received <= this.#received) return;
    this.#received = received;
    this.#stalledTicks = 0;
    while ((this.#kept[0]?.number ?? Infinity) <= received) this.#dropOldest();
  }

  tick(): void {
    if (!this.isEmpty) this.#stalledTicks += 1;
  }

  /** The messages to copy now (D2). Those after one that was not kept have to wait for it (D1). */
  takeCopies(): readonly Sent[] {
    const due: Sent[] = [];
    let bytes = 0;
    for (const [i, message] of this.#kept.entries()) {
      bytes += message.frame.length;
      if (bytes > transportLimits.detourBytesMax || message.number !== this.#received + 1 + i) break;
      if (message.number > this.#copied) due.push(message);
    }
    this.#copied = due.at(-1)?.number ?? this.#copied;
    return due;
  }

  #dropOldest(): void {
    this.#keptBytes -= this.#kept.shift()?.frame.length ?? 0;
  }
}

export class Detours {
  readonly #options: DetourOptions;
  readonly #outboxes = { control: new Outbox(), data: new Outbox(), snapshot: new Outbox() };
  /** Messages that came over their own connection. */
  readonly #arrived = { control: 0, data: 0, snapshot: 0 };
  readonly #delivered = { control: 0, data: 0, snapshot: 0 };
  readonly #owesReceipt = new Set<Purpose>();
  /** Control messages sent since the last frame received on that connection. */
  #unanswered = 0;
  #firstUnansweredMs = 0;
  #alertedMs = -Infinity;
  #cancelTick: (() => void) | undefined;

  constructor(options: DetourOptions) {
    this.#options = options;
  }

  ping(): Uint8Array {
    return encodeFrame({ kind: 'ping', received: this.#delivered });
  }

  /** A message was queued on the connection. */
  onSent(purpose: Purpose, frame: Uint8Array): void {
    const nowMs = this.#options.clock.monotonicMs();
    this.#outboxes[purpose].add(frame, nowMs);
    if (purpose === 'control') this.#onControlSent(nowMs);
    this.#tickLater(nowMs);
  }

  onFrame(via: Purpose, value: unknown): void {
    const nowMs = this.#options.clock.monotonicMs();
    const fields = asFields(value);
    if (via === 'control') this.#unanswered = 0;
    if (fields?.['kind'] === 'ping') return this.#onPing(fields, nowMs);
    this.#tickLater(nowMs);
    if (fields?.['kind'] === 'copy') return this.#onCopy(fields);
    this.#owesReceipt.add(via);
    this.#arrived[via] += 1;
    this.#maybeDeliver(via, this.#arrived[via], value);
  }

  stop(): void {
    this.#cancelTick?.();
  }

  /** A leader and its follower exchange control messages all the time. The first copies leave at once, to prevent an election. */
  #onControlSent(nowMs: number): void {
    if (this.#unanswered === 0) this.#firstUnansweredMs = nowMs;
    this.#unanswered += 1;
    const isSilent =
      this.#unanswered >= transportLimits.detourUnansweredMax && nowMs - this.#firstUnansweredMs >= stallMs;
    if (!isSilent || this.#isAlert(nowMs)) return;
    this.#raiseAlert(nowMs);
    this.#copy('control');
  }

  #onPing({ received, alert }: Readonly<Record<string, unknown>>, nowMs: number): void {
    for (const purpose of purposes) {
      const count = asFields(received)?.[purpose];
      if (isCount(count)) this.#outboxes[purpose].onReceipt(count);
    }
    if (alert === true) {
      this.#alertedMs = nowMs;
      for (const via of purposes) this.#owesReceipt.add(via);
      this.#tickLater(nowMs);
    } else if (
      !this.#isAlert(nowMs) &&
      purposes.some((one) => nowMs - this.#outboxes[one].oldestMs >= stallMs)
    ) {
      this.#raiseAlert(nowMs);
    }
  }

  #isAlert(nowMs: number): boolean {
    return nowMs - this.#alertedMs < transportLimits.detourAlertMs;
  }

  /** Also renews it, at most as often as the link pings. */
  #raiseAlert(nowMs: number): void {
    if (nowMs - this.#alertedMs < transportLimits.linkPingMs) return;
    this.#alertedMs = nowMs;
    const frame = encodeFrame({ kind: 'ping', received: this.#delivered, alert: true });
    for (const via of purposes) this.#options.send(via, frame);
    this.#tickLater(nowMs);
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

  /** D4. Receipts outlast the alert, because the other side's alert may end a little later. */
  #tickLater(nowMs: number): void {
    if (!this.#isAlert(nowMs - transportLimits.linkPingMs)) return;
    this.#cancelTick ??= this.#options.clock.after(transportLimits.detourTickMs, () => this.#tick());
  }

  #tick(): void {
    const nowMs = this.#options.clock.monotonicMs();
    this.#cancelTick = undefined;
    for (const via of this.#owesReceipt) this.#options.send(via, this.ping());
    this.#owesReceipt.clear();
    if (!this.#isAlert(nowMs)) return;
    for (const purpose of purposes) {
      const outbox = this.#outboxes[purpose];
      outbox.tick();
      if (outbox.isStalled) {
        this.#raiseAlert(nowMs);
        this.#copy(purpose);
      }
      if (!outbox.isEmpty) this.#tickLater(nowMs);
    }
  }

  #copy(purpose: Purpose): void {
    for (const { number, frame } of this.#outboxes[purpose].takeCopies()) {
      const copy = encodeFrame({ kind: 'copy', of: purpose, number, frame });
      for (const via of purposes) if (via !== purpose) this.#options.send(via, copy);
    }
  }
}
