// The messages of all queues, with the indexes that delivery needs. A queue exists while it has messages.
// Owns: the rows and their order. Does not own: the rules of delivery (src/features/queues/apply.ts).
//
// U1. Every index follows from the rows alone, so a peer that loaded a snapshot delivers in the same order as the others.
// U2. Tombstones are rows too, but belong to no queue: they count towards no size, and the view does not show them.

import { present } from '../../lib/assert.ts';
import { firstWhere } from '../../lib/first-where.ts';
import {
  type MessageKey,
  type MessageRow,
  type MessageState,
  type QueueCounts,
  receiptOf,
  timerOf,
} from '../../model/jobs/queue-records.ts';
import { byCodeUnits, messageKey, type RowKey } from './row.ts';
import type { QueuesView } from './view.ts';

export interface QueueSize {
  readonly messages: number;
  readonly bytes: number;
}

/** `before` or `after` is undefined for a row that was created or removed. */
export interface MessageWrite {
  readonly before: MessageRow | undefined;
  readonly after: MessageRow | undefined;
}

interface Queue {
  readonly byId: Map<string, MessageRow>;
  /** Each in the order of delivery. */
  readonly byState: Readonly<Record<MessageState, MessageRow[]>>;
  bytes: number;
}

/** Highest priority first, then oldest first. */
export const deliveryOrder = (a: MessageRow, b: MessageRow): number =>
  b.priority - a.priority || a.index - b.index || a.position - b.position;

export const byteLength = ({ json }: Pick<MessageRow, 'json'>): number => Buffer.byteLength(json);

export class Queues implements QueuesView {
  readonly #queues = new Map<string, Queue>();
  readonly #byReceipt = new Map<string, MessageRow>();
  readonly #timed = new Set<MessageRow>();
  readonly #tombstonesByKey = new Map<RowKey, MessageRow>();
  readonly #tombstones: MessageRow[] = [];
  readonly #total = { messages: 0, bytes: 0 };
  /** Log index of the last entry that changed a message since this state was loaded. */
  changedAt = 0;

  get queueCount(): number {
    return this.#queues.size;
  }

  get totalSize(): QueueSize {
    return this.#total;
  }

  /** Oldest first. */
  get tombstones(): readonly MessageRow[] {
    return this.#tombstones;
  }

  size(queue: string): QueueSize {
    const found = this.#queues.get(queue);
    return { messages: found?.byId.size ?? 0, bytes: found?.bytes ?? 0 };
  }

  names(): readonly string[] {
    return [...this.#queues.keys()].sort(byCodeUnits);
  }

  counts(queue: string): QueueCounts {
    const count = (state: MessageState): number => this.messages(queue, state).length;
    return { ready: count('ready'), hidden: count('hidden'), delayed: count('delayed'), dead: count('dead') };
  }

  messages(queue: string, state: MessageState): readonly MessageRow[] {
    return this.#queues.get(queue)?.byState[state] ?? [];
  }

  get({ queue, id }: MessageKey): MessageRow | undefined {
    return this.#queues.get(queue)?.byId.get(id);
  }

  /** The message or its tombstone. */
  row(key: MessageKey): MessageRow | undefined {
    return this.get(key) ?? this.#tombstonesByKey.get(messageKey(key));
  }

  delivered(receipt: string): MessageRow | undefined {
    return this.#byReceipt.get(receipt);
  }

  timed(): Iterable<MessageRow> {
    return this.#timed;
  }

  *values(): Generator<MessageRow> {
    for (const { byId } of this.#queues.values()) yield* byId.values();
    yield* this.#tombstones;
  }

  /** Stores the writes of the entry at `index`. */
  commit(index: number, writes: readonly MessageWrite[]): void {
    if (writes.length === 0) return;
    this.changedAt = index;
    this.#removeAll(writes.flatMap(({ before }) => before ?? []));
    for (const { after } of writes) if (after !== undefined) this.add(after);
  }

  add(row: MessageRow): void {
    if (row.status.state === 'deleted') {
      this.#tombstonesByKey.set(messageKey(row), row); // U2
      return insertSorted(this.#tombstones, row);
    }
    const queue = this.#queues.get(row.queue) ?? emptyQueue();
    this.#queues.set(row.queue, queue);
    queue.byId.set(row.id, row);
    insertSorted(queue.byState[row.status.state], row);
    const receipt = receiptOf(row);
    if (receipt !== undefined) this.#byReceipt.set(receipt, row);
    if (timerOf(row) !== undefined) this.#timed.add(row);
    this.#count(queue, row, 1);
  }

  #removeAll(rows: readonly MessageRow[]): void {
    const byList = new Map<MessageRow[], MessageRow[]>();
    for (const row of rows) {
      const list = this.#unindex(row);
      const removed = byList.get(list) ?? [];
      removed.push(row);
      byList.set(list, removed);
    }
    for (const [list, removed] of byList) removeSorted(list, removed);
  }

  /** Removes `row` from every index except its sorted list, which it returns. */
  #unindex(row: MessageRow): MessageRow[] {
    if (row.status.state === 'deleted') {
      this.#tombstonesByKey.delete(messageKey(row));
      return this.#tombstones;
    }
    const queue = present(this.#queues.get(row.queue), 'a stored message has a queue');
    queue.byId.delete(row.id);
    if (queue.byId.size === 0) this.#queues.delete(row.queue);
    const receipt = receiptOf(row);
    if (receipt !== undefined) this.#byReceipt.delete(receipt);
    this.#timed.delete(row);
    this.#count(queue, row, -1);
    return queue.byState[row.status.state];
  }

  #count(queue: Queue, row: MessageRow, sign: 1 | -1): void {
    const bytes = sign * byteLength(row);
    queue.bytes += bytes;
    this.#total.bytes += bytes;
    this.#total.messages += sign;
  }
}

function emptyQueue(): Queue {
  return { byId: new Map(), byState: { ready: [], hidden: [], delayed: [], dead: [] }, bytes: 0 };
}

function insertSorted(rows: MessageRow[], row: MessageRow): void {
  const last = rows.at(-1);
  if (last === undefined || deliveryOrder(last, row) < 0) rows.push(row);
  else rows.splice(positionOf(rows, row), 0, row);
}

/** Each splice moves the rest of the list, so neighbours leave in one. */
function removeSorted(rows: MessageRow[], removed: readonly MessageRow[]): void {
  const sorted = removed.toSorted(deliveryOrder);
  for (let next = 0; next < sorted.length;) {
    const start = positionOf(rows, present(sorted[next], 'the index is in range'));
    let count = 1;
    while (next + count < sorted.length && rows[start + count] === sorted[next + count]) count += 1;
    rows.splice(start, count);
    next += count;
  }
}

/** The position that `row` has, or would have, in the sorted `rows`. */
function positionOf(rows: readonly MessageRow[], row: MessageRow): number {
  return firstWhere(rows, (other) => deliveryOrder(other, row) >= 0);
}
