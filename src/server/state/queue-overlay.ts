// The queues as one command sees them: reads fall through to the stored messages, and writes are buffered
// until the entry is stored.

import { hash128 } from '../../lib/hash.ts';
import {
  type MessageKey,
  messageLimits,
  type MessageRow,
  receiptOf,
} from '../../model/jobs/queue-records.ts';
import { byteLength, deliveryOrder, type MessageWrite, type Queues, type QueueSize } from './queues.ts';
import { messageKey, type RowKey, type RowWrite } from './row.ts';

export class QueueOverlay {
  readonly #base: Queues;
  readonly #writes = new Map<RowKey, RowWrite & MessageWrite>();
  /** Stored rows that this command has replaced or deleted. */
  readonly #outdated = new Set<MessageRow>();
  /** Sizes of the queues that this command has written. */
  readonly #sizes = new Map<string, QueueSize>();
  #totalSize: QueueSize;
  #queueCount: number;
  #pushed = 0;
  #deleted = 0;

  constructor(base: Queues) {
    this.#base = base;
    this.#totalSize = base.totalSize;
    this.#queueCount = base.queueCount;
  }

  get queueCount(): number {
    return this.#queueCount;
  }

  get totalSize(): QueueSize {
    return this.#totalSize;
  }

  size(queue: string): QueueSize {
    return this.#sizes.get(queue) ?? this.#base.size(queue);
  }

  get(key: MessageKey): MessageRow | undefined {
    const row = this.#row(key);
    return row?.status.state === 'deleted' ? undefined : row;
  }

  /** Whether this id is unknown, or was pushed before with the same or with other data. */
  compare(key: MessageKey, json: string): 'new' | 'same' | 'other' {
    const row = this.#row(key);
    if (row === undefined) return 'new';
    const isSame = row.status.state === 'deleted' ? row.status.digest === hash128(json) : row.json === json;
    return isSame ? 'same' : 'other';
  }

  /** The hidden message with this receipt. */
  delivered(receipt: string): MessageRow | undefined {
    const stored = this.#base.delivered(receipt);
    if (stored !== undefined && !this.#outdated.has(stored)) return stored;
    for (const { after } of this.#writes.values()) {
      if (after !== undefined && receiptOf(after) === receipt) return after;
    }
    return undefined;
  }

  /** The ready message that is delivered next. */
  first(queue: string): MessageRow | undefined {
    let first = this.#base.messages(queue, 'ready').find((row) => !this.#outdated.has(row));
    for (const { after } of this.#writes.values()) {
      if (after?.queue !== queue || after.status.state !== 'ready') continue;
      if (first === undefined || deliveryOrder(after, first) < 0) first = after;
    }
    return first;
  }

  add(message: Omit<MessageRow, 'position'>): void {
    const row = { ...message, position: this.#pushed };
    this.#pushed += 1;
    this.#write(row, row);
    this.#count(row, 1);
  }

  /** Replaces the message with the same id and data. */
  update(row: MessageRow): void {
    this.#write(row, row);
  }

  /** Leaves a tombstone, which evicts the oldest one at the limit. `index`: the log index of this entry. */
  delete(row: MessageRow, index: number): void {
    // In the order in which it is encoded.
    this.#write(row, {
      attempts: row.attempts,
      createdAt: row.createdAt,
      id: row.id,
      index,
      json: '',
      kind: 'Message',
      position: this.#deleted,
      priority: 0, // tombstones sort by age alone
      queue: row.queue,
      retries: row.retries,
      status: { digest: hash128(row.json), state: 'deleted' },
    });
    this.#count(row, -1);
    const { tombstones } = this.#base;
    const displaced = tombstones[tombstones.length + this.#deleted - messageLimits.tombstonesMax];
    if (displaced !== undefined) this.#write(displaced, undefined);
    this.#deleted += 1;
  }

  writes(): readonly (RowWrite & MessageWrite)[] {
    return [...this.#writes.values()].filter(({ before, after }) => before !== after);
  }

  #row(key: MessageKey): MessageRow | undefined {
    const write = this.#writes.get(messageKey(key));
    return write === undefined ? this.#base.row(key) : write.after;
  }

  #write(message: MessageKey, after: MessageRow | undefined): void {
    const key = messageKey(message);
    const before = this.#base.row(message);
    if (before !== undefined) this.#outdated.add(before);
    this.#writes.set(key, { key, before, after });
  }

  #count(row: MessageRow, sign: 1 | -1): void {
    const changed = ({ messages, bytes }: QueueSize): QueueSize => ({
      messages: messages + sign,
      bytes: bytes + sign * byteLength(row),
    });
    const before = this.size(row.queue);
    const after = changed(before);
    if (before.messages === 0 || after.messages === 0) this.#queueCount += sign;
    this.#sizes.set(row.queue, after);
    this.#totalSize = changed(this.#totalSize);
  }
}
