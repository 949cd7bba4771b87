// The form in which record-log.ts stores what a release makes of a log, for apply-log.test.ts.

import { keyOf, type Row } from '../../src/server/state/row.ts';
import { type Applicable, State } from '../../src/server/state/state.ts';
import { hashOfRows } from '../state/lab.ts';

export interface RecordedLog {
  /** The state before the first entry, at the level of the release. */
  readonly start: { readonly applied: number; readonly clusterId: string; readonly rows: readonly Row[] };
  readonly entries: readonly Applicable[];
  /** Of the state after each entry: the first digits of its hash. */
  readonly hashes: readonly string[];
}

export const startOf = (state: State): RecordedLog['start'] => ({
  applied: state.appliedIndex,
  clusterId: state.clusterId,
  rows: [...state.rows()],
});

export function stateAt({ applied, clusterId, rows: list }: RecordedLog['start']): State {
  const rows = new Map(list.map((row) => [keyOf(row), row]));
  return new State({ applied, clusterId, rows, hash: hashOfRows(rows) });
}
