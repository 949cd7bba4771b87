// The window of changes: what the last entries changed, with the objects before and after. Watches resume
// from it, and it serves reads of earlier versions.
// Owns: the records of changes and their limits. Does not own: the current objects (Tables), rows (Bundles).
// N1. It holds the changes of at least the last `changesMax` entries, if there were that many, and less than
//     a bundle more; or fewer, if they would exceed `bytesMax` bytes. The oldest are dropped first, a bundle
//     at a time. The last bundle stays.
// N2. Its records depend only on the entries, so they are the same on a peer that applied all of them and on
//     one that loaded a snapshot. A record has only the previous object; the new one is derived from later
//     records.
// N3. Every change with an index above `start` is present. A record omits a spec that did
//     not change, which is also derived from later records.
// N4. An entry that changes more than `changeBytesMax` bytes is not recorded: the window restarts after it.

import { assert, present } from '../../lib/assert.ts';
import { firstWhere } from '../../lib/first-where.ts';
import { recordLimits } from '../../lib/limits.ts';
import { type TableName, tableOf } from '../../model/kinds.ts';
import { type BundleBounds, Bundles } from './bundles.ts';
import { bundleText, canonicalText, decodeBundle } from './row-codec.ts';
import { type BundleRow, type ObjectRow, type RowKey, rowKey } from './row.ts';
import type { Change, RowChange } from './view.ts';

export interface WindowBounds {
  readonly changesMax: number;
  readonly bytesMax: number;
  readonly changeBytesMax: number;
  readonly bundle?: BundleBounds;
}

const defaults: WindowBounds = {
  changesMax: recordLimits.windowChangesMax,
  bytesMax: recordLimits.windowBytesMax,
  changeBytesMax: recordLimits.windowChangeBytesMax,
};

/** A change and the index of the previous one, which may have been dropped. 0 for the very first change. */
interface Kept extends Change {
  readonly previous: number;
}

/** The previous version of an object, without its spec if that is unchanged. */
type Before = ObjectRow | Omit<ObjectRow, 'spec'>;

/** The stored form of a change. The object is null if the entry created it. */
type ChangeRecord = readonly [
  index: number,
  previous: number,
  time: string,
  changes: readonly (readonly [table: TableName, name: string, before: Before | null])[],
];

/** An empty record that marks the start of the window: no change up to its entry is known. */
const beginning = ({ index, time }: Pick<Change, 'index' | 'time'>): string =>
  recordText({ index, time, previous: index }, '[]');

const recordText = ({ index, previous, time }: Omit<Kept, 'changes'>, changes: string): string =>
  `[${index},${previous},"${time}",${changes}]`;

/** The row of a window that starts after the given entry. */
export function windowBegins(at: Pick<Change, 'index' | 'time'>): BundleRow {
  const head = { kind: 'Changes', first: at.index, count: 1 } as const;
  return { ...head, text: bundleText(head, beginning(at)) };
}

export class ChangeWindow {
  readonly #objectOf: (table: TableName, name: string) => ObjectRow | undefined;
  readonly #bounds: WindowBounds;
  readonly bundles: Bundles;
  /** Sorted by index. Elements before `#first` have been dropped. */
  #kept: (Kept | undefined)[] = [];
  #first = 0;

  /** `objectOf`: returns the current version of an object. */
  constructor(
    objectOf: (table: TableName, name: string) => ObjectRow | undefined,
    bounds: WindowBounds = defaults,
  ) {
    this.#objectOf = objectOf;
    this.#bounds = bounds;
    this.bundles = new Bundles('Changes', bounds.bundle);
  }

  /**
   * Loads `rows`, given in record order, one bundle per step. The window must be empty, and is usable after
   * the last step.
   */
  *load(rows: readonly BundleRow[]): Generator<undefined, void> {
    assert(this.bundles.length === 0, 'what is loaded comes first');
    for (const row of rows) {
      this.bundles.load(row);
      yield;
    }
    const later = new Map<RowKey, ObjectRow | undefined>();
    for (const row of rows.toReversed()) {
      const records = decodeBundle(row) as readonly ChangeRecord[];
      for (const [index, previous, time, recorded] of records.toReversed()) {
        const changes = recorded.map(([table, name, was]): RowChange => {
          const key = rowKey(table, name);
          const after = later.has(key) ? later.get(key) : this.#objectOf(table, name);
          const before = was === null ? undefined : withSpec(was, after);
          later.set(key, before);
          return { before, after };
        });
        this.#kept.push({ index, previous, time, changes });
      }
      yield;
    }
    this.#kept.reverse();
  }

  /** The window has no changes up to this index. */
  get start(): number {
    return this.#kept[this.#first]?.previous ?? 0;
  }

  /** Records the changes of an entry. */
  push({ index, time, changes }: Change): void {
    const previous = this.#kept.at(-1)?.index ?? 0;
    assert(index > previous, 'changes come in the order of their entries');
    const text = changesText(changes);
    if (isLonger(text, this.#bounds.changeBytesMax)) {
      while (this.bundles.length > 0) this.#dropOldest(); // N4
      this.#kept.push({ index, previous: index, time, changes: [] });
      this.bundles.push(index, beginning({ index, time }));
      return;
    }
    this.#kept.push({ index, previous, time, changes });
    this.bundles.push(index, recordText({ index, previous, time }, text));
    while (this.#isTooLarge()) this.#dropOldest();
  }

  /** The changes with an index above `index`, oldest first. */
  since(index: number): readonly Change[] {
    assert(index >= this.start, 'the window covers what is asked of it'); // N3
    return this.#kept.slice(this.#positionAfter(index)) as Kept[];
  }

  /**
   * The objects of a table that changed since `index`, as they were then, by name. Undefined for one that did
   * not exist.
   */
  befores(table: TableName, index: number): ReadonlyMap<string, ObjectRow | undefined> {
    assert(index >= this.start, 'the window covers what is asked of it'); // N3
    const was = new Map<string, ObjectRow | undefined>();
    const oldest = this.#positionAfter(index);
    for (let at = this.#kept.length - 1; at >= oldest; at -= 1) {
      for (const change of this.#at(at).changes) {
        const object = objectOf(change);
        if (tableOf(object) === table) was.set(object.metadata.name, change.before);
      }
    }
    return was;
  }

  /** An object as of `index`. `now` is its current version. */
  objectAt(
    table: TableName,
    name: string,
    { index, now }: { readonly index: number; readonly now: ObjectRow | undefined },
  ): ObjectRow | undefined {
    assert(index >= this.start, 'the window covers what is asked of it'); // N3
    for (let at = this.#positionAfter(index); at < this.#kept.length; at += 1) {
      for (const change of this.#at(at).changes) {
        const object = objectOf(change);
        if (object.metadata.name === name && tableOf(object) === table) return change.before;
      }
    }
    return now;
  }

  #at(position: number): Kept {
    return present(this.#kept[position], 'a position of the window holds a change');
  }

  /** Position of the first change with an index above `index`. */
  #positionAfter(index: number): number {
    return firstWhere(this.#kept, (change) => change !== undefined && change.index > index);
  }

  /** Whether the oldest bundle has to go. The last one always stays (N1). */
  #isTooLarge(): boolean {
    const { length, count, bytes, oldest } = this.bundles;
    const { changesMax, bytesMax } = this.#bounds;
    return length > 1 && (count - oldest.count >= changesMax || bytes > bytesMax);
  }

  #dropOldest(): void {
    const end = this.#first + this.bundles.oldest.count;
    this.#kept.fill(undefined, this.#first, end); // release for garbage collection
    this.#first = end;
    this.bundles.dropOldest();
    if (this.#first > this.#kept.length / 2) {
      this.#kept = this.#kept.slice(this.#first); // amortised: one move per dropped element
      this.#first = 0;
    }
  }
}

/** The length alone usually decides, because a character takes at most three bytes. */
const isLonger = (text: string, bytes: number): boolean =>
  text.length * 3 > bytes && Buffer.byteLength(text) > bytes;

const objectOf = ({ before, after }: RowChange): ObjectRow =>
  present(after ?? before, 'a change has an object');

function withSpec(was: Before, after: ObjectRow | undefined): ObjectRow {
  if ('spec' in was) return was;
  const { spec } = present(after, 'an object whose spec stayed is there');
  return Object.assign({}, was, { spec }) as ObjectRow;
}

function changesText(changes: readonly RowChange[]): string {
  return canonicalText(
    changes.map((change) => {
      const object = objectOf(change);
      return [tableOf(object), object.metadata.name, beforeOf(change)];
    }),
  );
}

/** The generation changes only with the spec. */
function beforeOf({ before, after }: RowChange): Before | null {
  if (before === undefined) return null;
  const hasSameSpec =
    before.metadata.uid === after?.metadata.uid && before.metadata.generation === after.metadata.generation;
  if (!hasSameSpec) return before;
  const { spec: _spec, ...rest } = before;
  return rest;
}
