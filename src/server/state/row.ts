// A row: one item of the state, in memory and in the state store. It is an object, which the API serves, or a
// record, which the cluster keeps for itself.
// Keys sort by table, then by name, in UTF-16 code units: the same order on every machine, whatever its
// locale.

import type { Brand } from '../../lib/brand.ts';
import type { MessageKey, MessageRow } from '../../model/jobs/queue-records.ts';
import { type TableName, tableOf } from '../../model/kinds.ts';
import { firstLevel } from '../../model/level.ts';
import type { Assignment, OrionObject, Service } from '../../model/objects.ts';
import type { LevelRow, RevisionRow } from '../../model/records.ts';
import type { SecurityRecord } from '../../model/security/security.ts';

/** `table/name`. */
export type RowKey = Brand<string, 'RowKey'>;

/** Any object of the state, discriminated by `kind`. */
export type ObjectRow = OrionObject;

/** Many records, in log order, in one row (bundles.ts). Kept in its stored text form. */
export interface BundleRow {
  /** Changes: the change window (window.ts). Operations: outcomes of user writes (operations.ts). */
  readonly kind: 'Changes' | 'Operations';
  /** Log index of the first record. */
  readonly first: number;
  readonly count: number;
  /** See row-codec.ts. */
  readonly text: string;
}

/** A service or assignment without its large spec, which has a separate row (stored.ts). */
export interface HeadRow {
  readonly kind: 'Head';
  readonly object: Omit<Service, 'spec'> | Omit<Assignment, 'spec'>;
}

export interface SpecRow {
  readonly kind: 'Spec';
  /** Kind and name of its object. */
  readonly of: 'Service' | 'Assignment';
  readonly name: string;
  readonly spec: Service['spec'] | Assignment['spec'];
}

/** Rows other than objects. */
type RecordRow = BundleRow | RevisionRow | LevelRow | SecurityRecord | MessageRow;

export type Row = ObjectRow | HeadRow | SpecRow | RecordRow;

/** One row as an entry left it; `before` or `after` is absent when it was created or deleted. */
export interface RowWrite {
  readonly key: RowKey;
  readonly before: Row | undefined;
  readonly after: Row | undefined;
}

type RecordTable =
  | 'spec'
  | 'changes'
  | 'operations'
  | 'revision'
  | 'level'
  | 'security'
  | 'credential'
  | 'invite'
  | 'logins'
  | 'account'
  | 'sessions'
  | 'message'
  | 'sealed';

export const rowKey = (table: TableName | RecordTable, name: string): RowKey => `${table}/${name}` as RowKey;

/** The key of a large object's spec row. */
export const specKey = (kind: SpecRow['of'], name: string): RowKey =>
  rowKey('spec', `${tableOf({ kind })}/${name}`);

/** The key of the active level. The row does not exist at level 1. */
export const levelKey = rowKey('level', 'active');

export function levelIn(rows: ReadonlyMap<RowKey, Row>): number {
  const row = rows.get(levelKey);
  return row?.kind === 'Level' ? row.level : firstLevel;
}

/** The key of the cluster's security row. The row does not exist in an insecure cluster. */
export const securityKey = rowKey('security', 'cluster');

export const takeoverKey = rowKey('security', 'takeover');

export const messageKey = ({ queue, id }: MessageKey): RowKey => rowKey('message', `${queue}/${id}`);

/** The key under which a row is stored and digested. */
export function keyOf(row: Exclude<Row, BundleRow> | Pick<BundleRow, 'kind' | 'first'>): RowKey {
  switch (row.kind) {
    case 'Head':
      return rowKey(tableOf(row.object), row.object.metadata.name);
    case 'Spec':
      return specKey(row.of, row.name);
    case 'Changes':
      return rowKey('changes', String(row.first).padStart(16, '0'));
    case 'Operations':
      return rowKey('operations', String(row.first).padStart(16, '0'));
    case 'Revision':
      return rowKey('revision', `${row.service}.${String(row.revision).padStart(6, '0')}`);
    case 'Level':
      return levelKey;
    case 'Security':
      return securityKey;
    case 'Takeover':
      return takeoverKey;
    case 'Credential':
      return rowKey('credential', `${row.role}/${row.name}`);
    case 'EndedSessions':
      return rowKey('sessions', row.token);
    case 'Logins':
      return rowKey('logins', row.token);
    case 'Account':
      return rowKey('account', row.email);
    case 'Invite':
      return rowKey('invite', row.id);
    case 'Message':
      return messageKey(row);
    case 'SealedSecret':
      return rowKey('sealed', row.name);
    default:
      return rowKey(tableOf(row), row.metadata.name);
  }
}

/** Compares by code units. Replicated code must never use `localeCompare`. */
export const byCodeUnits = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);
