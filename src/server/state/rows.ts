// The reads that a view and the overlay of a command have in common, for rules that run on both.

import type { RowOf, TableName } from '../../model/kinds.ts';
import type { SecurityView, View } from './view.ts';

export interface Rows extends Pick<
  View,
  'level' | 'assignmentsOfService' | 'assignmentsOfNode' | 'revisionsOf' | 'membersOf'
> {
  readonly security: Pick<SecurityView, 'cluster' | 'secret'>;
  get<Name extends TableName>(table: Name, name: string): RowOf[Name] | undefined;
  /** Sorted by name. */
  all<Name extends TableName>(table: Name): readonly RowOf[Name][];
}

export const rowsOf = (view: View): Rows => ({
  level: view.level,
  security: view.security,
  get: (table, name) => view.table(table).get(name),
  all: (table) => [...view.table(table).values()],
  assignmentsOfService: (name) => view.assignmentsOfService(name),
  assignmentsOfNode: (name) => view.assignmentsOfNode(name),
  revisionsOf: (name) => view.revisionsOf(name),
  membersOf: (app) => view.membersOf(app),
});
