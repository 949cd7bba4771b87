// How an object is stored in rows. An object with a large spec is two: the spec, which seldom changes, and a head with the rest. So a
// status report serialises, digests and writes only the head, however large the spec is.
// B1. Which objects are split depends only on their specs, so it is the same on every peer. Level 1 split none.
// B2. The head is stored under the object's key, and the spec under a separate key.

import { recordLimits } from '../../lib/limits.ts';
import type { Assignment, Service } from '../../model/objects.ts';
import { specBytesOf } from '../../model/services/references.ts';
import { keyOf, type HeadRow, type ObjectRow, type Row, type RowWrite, type SpecRow } from './row.ts';

export const rowsOfObject = (object: ObjectRow): readonly Row[] =>
  isLarge(object) ? [headOf(object), specOf(object)] : [object];

/** The row writes for an object change. An unchanged spec row is not written. */
export function writesOf({
  before,
  after,
}: {
  readonly before: ObjectRow | undefined;
  readonly after: ObjectRow | undefined;
}): readonly RowWrite[] {
  const object = after ?? before;
  const isOneRow = object !== undefined && object.kind !== 'Service' && object.kind !== 'Assignment';
  if (isOneRow) return [{ key: keyOf(object), before, after }];
  return writesBetween(
    before === undefined ? [] : rowsOfObject(before),
    after === undefined ? [] : rowsOfObject(after),
  );
}

/** Reassembles an object from its `head` and `spec` rows. */
export function joined({ object }: HeadRow, { spec }: SpecRow): ObjectRow {
  return Object.assign({}, object, { spec }) as Service | Assignment;
}

function writesBetween(before: readonly Row[], after: readonly Row[]): RowWrite[] {
  const was = new Map(before.map((row) => [keyOf(row), row]));
  const writes: RowWrite[] = [];
  for (const row of after) {
    const key = keyOf(row);
    const old = was.get(key);
    was.delete(key);
    const isSame = row.kind === 'Spec' && old?.kind === 'Spec' && old.spec === row.spec;
    if (!isSame) writes.push({ key, before: old, after: row });
  }
  for (const [key, row] of was) writes.push({ key, before: row, after: undefined });
  return writes;
}

function isLarge(object: ObjectRow): object is Service | Assignment {
  if (object.kind === 'Service') return specBytesOf(object.spec) >= recordLimits.splitSpecBytesMin;
  return object.kind === 'Assignment' && specBytesOf(object.spec.workload) >= recordLimits.splitSpecBytesMin;
}

function headOf(object: Service | Assignment): HeadRow {
  const { spec: _spec, ...rest } = object;
  return { kind: 'Head', object: rest };
}

function specOf(object: Service | Assignment): SpecRow {
  return { kind: 'Spec', of: object.kind, name: object.metadata.name, spec: object.spec };
}
