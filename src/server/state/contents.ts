// Everything in a state: its objects, the window of changes, operations and revisions.
// C1. It is built from rows in steps of a few milliseconds at most: at the maximum size, one step would block
//     the event loop for a quarter of a second.

import { present } from '../../lib/assert.ts';
import { tableNames } from '../../model/kinds.ts';
import type { LevelRow, RevisionRow } from '../../model/records.ts';
import type { SecurityRecord } from '../../model/security/security.ts';
import { Operations } from './operations.ts';
import { Queues } from './queues.ts';
import { Revisions } from './revisions.ts';
import { type BundleRow, type HeadRow, keyOf, type Row, type RowKey, specKey, type SpecRow } from './row.ts';
import { SecurityRecords } from './security-records.ts';
import { joined, rowsOfObject } from './stored.ts';
import { makeTables, putRow, type Tables } from './table.ts';
import { ChangeWindow } from './window.ts';

/** Everything that a state holds. */
export interface Contents {
  readonly tables: Tables;
  readonly window: ChangeWindow;
  readonly operations: Operations;
  readonly revisions: Revisions;
  readonly queues: Queues;
  /** Absent at level 1. */
  level: LevelRow | undefined;
  /** Replaced as a whole. */
  security: SecurityRecords;
}

/** All rows in their stored form. */
export function* rowsOf(contents: Contents): Generator<Row> {
  const { tables, window, operations, revisions, level, security } = contents;
  for (const table of tableNames) {
    for (const object of tables[table].values()) yield* rowsOfObject(object);
  }
  yield* window.bundles.rows();
  yield* operations.bundles.rows();
  yield* revisions.values();
  if (level !== undefined) yield level;
  yield* security.values();
  yield* contents.queues.values();
}

/** Rows loaded between two yields. */
const rowsPerStep = 1_000;

/** Loads `rows`, given in any order, in steps (C1). */
export function* contentsInSteps(rows: Iterable<Row>): Generator<undefined, Contents> {
  let count = 0;
  const tables = makeTables();
  const changes: BundleRow[] = [];
  const operations: BundleRow[] = [];
  const revisions: RevisionRow[] = [];
  let level: LevelRow | undefined;
  const security: SecurityRecord[] = [];
  const queues = new Queues();
  const heads: HeadRow[] = [];
  const specs = new Map<RowKey, SpecRow>();
  for (const row of rows) {
    switch (row.kind) {
      case 'Head':
        heads.push(row);
        break;
      case 'Spec':
        specs.set(keyOf(row), row);
        break;
      case 'Changes':
        changes.push(row);
        break;
      case 'Operations':
        operations.push(row);
        break;
      case 'Revision':
        revisions.push(row);
        break;
      case 'Message':
        queues.add(row);
        break;
      case 'Level':
        level = row;
        break;
      case 'Security':
      case 'Account':
      case 'Credential':
      case 'EndedSessions':
      case 'Invite':
      case 'Logins':
      case 'SealedSecret':
      case 'Takeover':
        security.push(row);
        break;
      default:
        putRow(tables, row);
    }
    count += 1;
    if (count % rowsPerStep === 0) yield;
  }
  for (const head of heads) {
    const { kind: of, metadata } = head.object;
    const key = specKey(of, metadata.name);
    putRow(tables, joined(head, present(specs.get(key), 'an object has a spec')));
    count += 1;
    if (count % rowsPerStep === 0) yield;
  }
  const window = new ChangeWindow((table, name) => tables[table].get(name));
  yield* window.load(changes.sort(oldestFirst));
  const kept = new Operations();
  yield* kept.load(operations.sort(oldestFirst));
  return {
    tables,
    window,
    operations: kept,
    revisions: new Revisions(revisions),
    queues,
    level,
    security: new SecurityRecords(security),
  };
}

/** Like {@link contentsInSteps}, without yielding. */
export const contentsOf = (rows: Iterable<Row>): Contents => atOnce(contentsInSteps(rows));

/** Runs a generator to completion. */
export function atOnce<T>(steps: Generator<undefined, T>): T {
  for (;;) {
    const { done, value } = steps.next();
    if (done === true) return value;
  }
}

const oldestFirst = (a: BundleRow, b: BundleRow): number => a.first - b.first;
