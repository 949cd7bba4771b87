// The view as the functions of src/model/volumes/operations.ts read it.

import type { RowOf, TableName } from '../../../model/kinds.ts';
import type { OperationRows } from '../../../model/volumes/operations.ts';
import type { View } from '../../../server/state/view.ts';

export const rowsOf = (view: View): OperationRows => ({
  get level() {
    return view.level;
  },
  get: <Name extends TableName>(table: Name, name: string): RowOf[Name] | undefined =>
    view.table(table).get(name),
  membersOf: (app) => view.membersOf(app),
  assignmentsOfService: (name) => view.assignmentsOfService(name),
  assignmentsOfNode: (name) => view.assignmentsOfNode(name),
});
