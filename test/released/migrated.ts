// The oracle of the migrations: what the previous release makes of each older fixture, when it applies the rest of its log and then raises
// the level. make-migrated.ts records it.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import type { TableName } from '../../src/model/kinds.ts';
import type { Row } from '../../src/server/state/row.ts';
import { projectRoot } from '../e2e/program.ts';

/** By archive, and by the path of a data directory or backup in it. */
export const olderFixtures: Readonly<Record<string, readonly string[]>> = {
  '0.1.0': ['peer', 'killed', 'home.backup'],
  '0.3.0': ['peer', 'killed', 'home.backup'],
  '0.4.0': ['peer', 'killed', 'home.backup'],
  'installed/0.2.0': ['pi-1/peer', 'home.backup'],
  'installed/0.3.0': ['pi-1/peer', 'home.backup'],
  'installed/0.4.0': ['pi-1/peer', 'home.backup'],
};

/** By a key that names each. */
export type Held = Readonly<Record<string, unknown>>;

export const migratedFile = join(projectRoot, 'test/released/migrated.json.br');

export function migratedBy(archive: string, path: string): Held {
  const all = JSON.parse(String(brotliDecompressSync(readFileSync(migratedFile)))) as Record<string, Held>;
  return all[`${archive} ${path}`] ?? {};
}

/** Of either build. */
interface AnyState {
  rows(): Iterable<Row>;
  table(name: TableName): {
    values(): Iterable<{ readonly kind: string; readonly metadata: { readonly name: string } }>;
  };
}

/** These hold the history of changes and requests, or the parts of objects. */
const otherKinds = new Set(['Changes', 'Operations', 'Head', 'Spec']);

/** All objects and records. A resourceVersion is left out, since a migration is no entry of the log. */
export function heldIn(state: AnyState, tables: readonly TableName[], keyOf: (row: Row) => string): Held {
  const objects = tables.flatMap((table) => [...state.table(table).values()]);
  const records = [...state.rows()].filter((row) => !('metadata' in row) && !otherKinds.has(row.kind));
  const entries = [
    ...objects.map((one) => [
      `${one.kind}/${one.metadata.name}`,
      { ...one, metadata: { ...one.metadata, resourceVersion: undefined } },
    ]),
    ...records.map((row) => [keyOf(row), row]),
  ];
  return JSON.parse(JSON.stringify(Object.fromEntries(entries))) as Held;
}
