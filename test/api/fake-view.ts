// A view over rows in maps, which a test fills. Its window holds what the fake control plane writes.

import { type RowOf, type TableName, tableNames } from '../../src/model/kinds.ts';
import { supportedLevel } from '../../src/model/level.ts';
import type { Assignment, OrionObject } from '../../src/model/objects.ts';
import type { OperationRow, RevisionRow } from '../../src/model/records.ts';
import { Queues } from '../../src/server/state/queues.ts';
import type { ObjectRow } from '../../src/server/state/row.ts';
import { SecurityRecords } from '../../src/server/state/security-records.ts';
import type { Change, TableView, View } from '../../src/server/state/view.ts';
import { ChangeWindow } from '../../src/server/state/window.ts';

class FakeTable<T extends OrionObject> implements TableView<T> {
  readonly rows = new Map<string, T>();
  get size(): number {
    return this.rows.size;
  }
  get(name: string): T | undefined {
    return this.rows.get(name);
  }
  values(): Iterable<T> {
    return [...this.rows.values()].toSorted((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1));
  }
}

type Tables = { readonly [Name in TableName]: FakeTable<RowOf[Name]> };

export class FakeView implements View {
  appliedIndex = 1;
  level = supportedLevel;
  readonly clusterId = 'c1';
  security = new SecurityRecords([]);
  readonly queues = new Queues();
  readonly #tables = Object.fromEntries(
    tableNames.map((name) => [name, new FakeTable()]),
  ) as unknown as Tables;
  readonly services = this.#tables.service;
  readonly nodes = this.#tables.node;
  readonly assignments = this.#tables.assignment;
  readonly settings = this.#tables.setting;
  readonly events = this.#tables.event;
  readonly window = new ChangeWindow(() => undefined);
  readonly operationRows = new Map<string, OperationRow>();
  readonly revisionRows: RevisionRow[] = [];

  tableOf(table: TableName): FakeTable<OrionObject> {
    return this.#tables[table];
  }
  table<Name extends TableName>(name: Name): TableView<RowOf[Name]> {
    return this.tableOf(name) as unknown as TableView<RowOf[Name]>;
  }
  assignmentsOfService(name: string): readonly Assignment[] {
    return [...this.assignments.values()].filter((row) => row.spec.service === name);
  }
  membersOf(): readonly never[] {
    return [];
  }
  runsOf(): readonly never[] {
    return [];
  }

  assignmentsOfNode(name: string): readonly Assignment[] {
    return [...this.assignments.values()].filter((row) => row.spec.node === name);
  }
  get windowStart(): number {
    return this.window.start;
  }
  changesSince(index: number): readonly Change[] {
    return this.window.since(index);
  }
  objectAt(table: TableName, name: string, index: number): ObjectRow | undefined {
    const was = this.window.befores(table, index);
    return was.has(name) ? was.get(name) : this.tableOf(table).get(name);
  }
  valuesAt(table: TableName, index: number): readonly ObjectRow[] {
    const was = this.window.befores(table, index);
    const rows = [...this.tableOf(table).values()].filter((row) => !was.has(row.metadata.name));
    for (const row of was.values()) if (row !== undefined) rows.push(row);
    return rows.toSorted((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1));
  }
  operation(id: string): OperationRow | undefined {
    return this.operationRows.get(id);
  }
  operationsBefore(index: number, count: number): readonly OperationRow[] {
    const rows = [...this.operationRows.values()].filter((row) => row.index < index);
    return rows.toSorted((a, b) => b.index - a.index).slice(0, count);
  }
  operationCountBefore(index: number): number {
    return this.operationsBefore(index, Number.POSITIVE_INFINITY).length;
  }
  revisionsOf(service: string): readonly RevisionRow[] {
    return this.revisionRows.filter((row) => row.service === service);
  }
}
