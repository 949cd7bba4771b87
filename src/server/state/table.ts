// In-memory tables of objects: rows by name, read in name order without sorting on a read.
// Owns: the rows and their indexes. Does not own: who may write (only State does, in apply).
// T1. Iteration is in the order of names by code unit, the same on every peer.
// T2. A row is replaced, never mutated; the service and the node of an assignment never change.
// T3. The services that use a setting are indexed, because settings are written often.
// T4. A write moves the rows of one part, and the next read copies whole parts: with one sorted list of
//     100,000 names, a new row costs 15 µs, and each read after a write 30 ms.

import { assert, present } from '../../lib/assert.ts';
import { firstWhere } from '../../lib/first-where.ts';
import { type RowOf, type TableName, tableNames, tableOf } from '../../model/kinds.ts';
import type { Assignment, Job, Run, Service } from '../../model/objects.ts';
import { settingsOf } from '../../model/services/references.ts';
import type { ObjectRow } from './row.ts';
import type { TableView } from './view.ts';

/** A part with more rows is split in two. */
const partRowsMax = 512;

export class Table<T extends ObjectRow> implements TableView<T> {
  readonly #rows = new Map<string, T>();
  /** All rows, sorted (T1), in non-empty parts (T4). */
  readonly #parts: T[][] = [];
  /** All parts together, made on the first read after a write. */
  #list: readonly T[] | undefined;

  get size(): number {
    return this.#rows.size;
  }

  get(name: string): T | undefined {
    return this.#rows.get(name);
  }

  /** A snapshot that later writes do not affect. */
  values(): readonly T[] {
    this.#list ??= new Array<T>().concat(...this.#parts);
    return this.#list;
  }

  set(row: T): void {
    const { name } = row.metadata;
    const isNew = !this.#rows.has(name);
    this.#rows.set(name, row);
    this.#list = undefined;
    const isLast = isNew && name > (this.#parts.at(-1)?.at(-1)?.metadata.name ?? name); // always so while a state is loaded
    const at = isLast ? this.#parts.length - 1 : this.#partOf(name);
    const part = this.#parts[at];
    if (part === undefined) return void this.#parts.push([row]);
    const position = isLast ? part.length : firstWhere(part, (one) => one.metadata.name >= name);
    if (isNew) part.splice(position, 0, row);
    else part[position] = row;
    if (part.length > partRowsMax) this.#parts.splice(at + 1, 0, part.splice(part.length >>> 1));
  }

  delete(name: string): void {
    if (!this.#rows.delete(name)) return;
    this.#list = undefined;
    const at = this.#partOf(name);
    const part = present(this.#parts[at], 'each row stands in a part');
    const position = firstWhere(part, (one) => one.metadata.name >= name);
    assert(part[position]?.metadata.name === name, 'each row stands in the order of names');
    part.splice(position, 1);
    if (part.length === 0) this.#parts.splice(at, 1);
  }

  /** The position of the part in which `name` belongs. */
  #partOf(name: string): number {
    const next = firstWhere(this.#parts, (part) => (part[0] as T).metadata.name > name);
    return Math.max(0, next - 1);
  }
}

/** Services or jobs, also indexed by app. */
class MemberTable<T extends Service | Job> extends Table<T> {
  readonly #byApp = new Map<string, Table<T>>();

  ofApp(name: string): readonly T[] {
    return this.#byApp.get(name)?.values() ?? [];
  }

  override set(row: T): void {
    const { app } = row.spec;
    this.#leave(row.metadata.name, app);
    super.set(row);
    if (app !== undefined) group(this.#byApp, app).set(row);
  }

  override delete(name: string): void {
    this.#leave(name, undefined);
    super.delete(name);
  }

  #leave(name: string, next: string | undefined): void {
    const app = this.get(name)?.spec.app;
    if (app !== undefined && app !== next) ungroup(this.#byApp, app, name);
  }
}

/** Services, also indexed by the settings that they use (T3). */
class ServiceTable extends MemberTable<Service> {
  readonly #bySetting = new Map<string, Table<Service>>();

  using(setting: string): readonly Service[] {
    return this.#bySetting.get(setting)?.values() ?? [];
  }

  override set(row: Service): void {
    const before = this.get(row.metadata.name);
    const after = settingsOf(row.spec);
    super.set(row);
    for (const setting of after) group(this.#bySetting, setting).set(row);
    if (before === undefined || before.spec === row.spec) return;
    for (const setting of settingsOf(before.spec)) {
      if (!after.has(setting)) ungroup(this.#bySetting, setting, row.metadata.name);
    }
  }

  override delete(name: string): void {
    const row = this.get(name);
    if (row === undefined) return;
    super.delete(name);
    for (const setting of settingsOf(row.spec)) ungroup(this.#bySetting, setting, name);
  }
}

/** Assignments, also indexed by service and by node. */
class AssignmentTable extends Table<Assignment> {
  readonly #byService = new Map<string, Table<Assignment>>();
  readonly #byNode = new Map<string, Table<Assignment>>();

  ofService(name: string): readonly Assignment[] {
    return this.#byService.get(name)?.values() ?? [];
  }

  ofNode(name: string): readonly Assignment[] {
    return this.#byNode.get(name)?.values() ?? [];
  }

  override set(row: Assignment): void {
    const before = this.get(row.metadata.name);
    if (before !== undefined) {
      assert(before.spec.service === row.spec.service, 'an assignment stays with its service'); // T2
      assert(before.spec.node === row.spec.node, 'an assignment stays on its node'); // T2
    }
    super.set(row);
    group(this.#byService, row.spec.service).set(row);
    group(this.#byNode, row.spec.node).set(row);
  }

  override delete(name: string): void {
    const row = this.get(name);
    if (row === undefined) return;
    super.delete(name);
    ungroup(this.#byService, row.spec.service, name);
    ungroup(this.#byNode, row.spec.node, name);
  }
}

/** Runs, also indexed by job. */
class RunTable extends Table<Run> {
  readonly #byJob = new Map<string, Table<Run>>();

  ofJob(name: string): readonly Run[] {
    return this.#byJob.get(name)?.values() ?? [];
  }

  override set(row: Run): void {
    super.set(row);
    group(this.#byJob, row.spec.job).set(row);
  }

  override delete(name: string): void {
    const row = this.get(name);
    if (row === undefined) return;
    super.delete(name);
    ungroup(this.#byJob, row.spec.job, name);
  }
}

/** Every table of objects (src/model/kinds.ts). */
export type Tables = { readonly [Name in TableName]: Table<RowOf[Name]> } & {
  readonly service: ServiceTable;
  readonly job: MemberTable<Job>;
  readonly assignment: AssignmentTable;
  readonly run: RunTable;
};

export function makeTables(): Tables {
  const plain = Object.fromEntries(tableNames.map((name) => [name, new Table()]));
  return {
    ...plain,
    service: new ServiceTable(),
    job: new MemberTable<Job>(),
    assignment: new AssignmentTable(),
    run: new RunTable(),
  } as Tables;
}

export function putRow(tables: Tables, row: ObjectRow): void {
  (tables[tableOf(row)] as Table<ObjectRow>).set(row);
}

function group<T extends ObjectRow>(groups: Map<string, Table<T>>, key: string): Table<T> {
  let table = groups.get(key);
  if (table === undefined) {
    table = new Table<T>();
    groups.set(key, table);
  }
  return table;
}

function ungroup<T extends ObjectRow>(groups: Map<string, Table<T>>, key: string, name: string): void {
  const table = groups.get(key);
  table?.delete(name);
  if (table?.size === 0) groups.delete(key);
}
