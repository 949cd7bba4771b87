// Encodes a user's write as a record of a bundle: its index, its id, the columns below and, if there is more,
// an object with the rest. A value that equals that of the previous record is stored as 0, because a busy
// client writes from the same place in the same way.

import type { OperationRow } from '../../model/records.ts';
import { bundleText, canonicalText, decodeBundle } from './row-codec.ts';
import type { BundleRow } from './row.ts';

const columns = ['time', 'actor', 'method', 'path', 'from', 'agent', 'code', 'status'] as const;

type More = Omit<OperationRow, 'kind' | 'index' | 'id' | (typeof columns)[number]>;

/**
 * `before`: the previous record in the same bundle. Listing the fields is twice as fast as a loop over their
 * keys.
 */
export function recordOf(row: OperationRow, before: OperationRow | undefined): string {
  const record: unknown[] = [
    row.index,
    row.id,
    unlessRepeated(row.time, before?.time),
    unlessRepeated(row.actor, before?.actor),
    unlessRepeated(row.method, before?.method),
    unlessRepeated(row.path, before?.path),
    unlessRepeated(row.from, before?.from),
    unlessRepeated(row.agent, before?.agent),
    unlessRepeated(row.code, before?.code),
    unlessRepeated(row.status, before?.status),
  ];
  const { bodyDigest, changes, clientMs, leader, members, message, object, reason } = row;
  const more = { bodyDigest, changes, clientMs, leader, members, message, object, reason } satisfies Record<
    keyof More,
    unknown
  >;
  if ((object ?? bodyDigest ?? changes ?? clientMs ?? leader ?? members ?? message ?? reason) !== undefined)
    record.push(more);
  return canonicalText(record);
}

const unlessRepeated = <Value>(value: Value, before: Value | undefined): Value | 0 =>
  value === before ? 0 : value;

/** A bundle that contains only `row`. */
export function operationBundle(row: OperationRow): BundleRow {
  const head = { kind: 'Operations', first: row.index, count: 1 } as const;
  return { ...head, text: bundleText(head, recordOf(row, undefined)) };
}

/** The log index and the id of each operation in a bundle, oldest first. */
export const idsIn = (bundle: BundleRow): readonly (readonly [index: number, id: string])[] =>
  decodeBundle(bundle) as readonly [number, string][];

/** The operations in a bundle, oldest first. */
export function operationsIn(bundle: BundleRow): readonly OperationRow[] {
  const rows: OperationRow[] = [];
  for (const record of decodeBundle(bundle) as readonly (readonly unknown[])[]) {
    const [index, id, ...values] = record;
    const row: Record<string, unknown> = { kind: 'Operation', index, id };
    const before: Readonly<Record<string, unknown>> = { ...rows.at(-1) };
    for (const [i, column] of columns.entries()) row[column] = values[i] === 0 ? before[column] : values[i];
    rows.push(Object.assign(row, values[columns.length]) as unknown as OperationRow);
  }
  return rows;
}
