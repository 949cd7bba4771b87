// The state as one viewer sees it. Routes and the assistant read this view, so they cannot return what the viewer may not see.
// visible.ts has the rules for objects, and this file those for the other records. A new member of `View` does not compile without one.
//
// It holds no data, and redacts on each read. So it is always current.

import { kinds, objectKinds, type RowOf, type TableName } from '../../../model/kinds.ts';
import type { Assignment, Event, Node, OrionObject, Run, Service, Setting } from '../../../model/objects.ts';
import type { OperationRow, RevisionRow } from '../../../model/records.ts';
import { hiddenText } from '../../../protocol/api/hidden.ts';
import type { Change, QueuesView, SecurityView, TableView, View } from '../../state/view.ts';
import { revisionWithoutValues } from './hidden-values.ts';
import { redact, seesAll, type Viewer } from './visible.ts';

/** By viewer. Some readers cache what they derive from a view by its identity. */
const known = new WeakMap<View, Map<string, View>>();

export function redactedView(view: View, viewer: Viewer): View {
  if (viewer.role === 'admin' && !viewer.isHub) return view;
  const views = known.get(view) ?? new Map<string, View>();
  const key = `${viewer.role} ${viewer.isHub}`;
  const redacted = views.get(key) ?? new RedactedView(view, viewer);
  known.set(view, views.set(key, redacted));
  return redacted;
}

const kindsByTable = new Map(objectKinds.map((kind) => [kinds[kind].table, kind]));

class RedactedView implements View {
  readonly #view: View;
  readonly #viewer: Viewer;

  constructor(view: View, viewer: Viewer) {
    this.#view = view;
    this.#viewer = viewer;
  }

  get appliedIndex(): number {
    return this.#view.appliedIndex;
  }

  get clusterId(): string {
    return this.#view.clusterId;
  }

  get level(): number {
    return this.#view.level;
  }

  get windowStart(): number {
    return this.#view.windowStart;
  }

  /** Only the public parts: no keys or secrets, even sealed, and no invitations. */
  get security(): SecurityView {
    const { security } = this.#view;
    const { cluster } = security;
    return {
      cluster: cluster && {
        ...cluster,
        authorityKey: hiddenText,
        secrets: cluster.secrets.map(({ generation }) => ({ generation, sealed: {} })),
      },
      takeover: security.takeover,
      credential: (role, name) => security.credential(role, name),
      credentials: () => security.credentials(),
      invite: () => undefined,
      endedSessions: () => undefined,
      logins: () => undefined,
      namesWithLogins: () => [],
      account: () => undefined,
      accounts: () => [],
      secret: () => undefined,
      secrets: () => [],
    };
  }

  /** `readonly` sees only the numbers of messages. */
  get queues(): QueuesView {
    const { queues } = this.#view;
    if (!this.#isReadonly) return queues;
    return {
      names: () => queues.names(),
      counts: (queue) => queues.counts(queue),
      messages: () => [],
      get: () => undefined,
      delivered: () => undefined,
      timed: () => [],
    };
  }

  get services(): TableView<Service> {
    return this.table('service');
  }

  get nodes(): TableView<Node> {
    return this.table('node');
  }

  get assignments(): TableView<Assignment> {
    return this.table('assignment');
  }

  get settings(): TableView<Setting> {
    return this.table('setting');
  }

  get events(): TableView<Event> {
    return this.table('event');
  }

  table<Name extends TableName>(name: Name): TableView<RowOf[Name]> {
    const table = this.#view.table(name);
    const kind = kindsByTable.get(name);
    if (kind !== undefined && seesAll(this.#viewer, kind)) return table;
    const values = (): readonly RowOf[Name][] => this.#each(table.values());
    return {
      get size(): number {
        return values().length;
      },
      get: (key) => this.#one(table.get(key)),
      values,
    };
  }

  assignmentsOfService(name: string): readonly Assignment[] {
    return this.#each(this.#view.assignmentsOfService(name));
  }

  assignmentsOfNode(name: string): readonly Assignment[] {
    return this.#each(this.#view.assignmentsOfNode(name));
  }

  membersOf(app: string): readonly Service[] {
    return this.#each(this.#view.membersOf(app));
  }

  runsOf(job: string): readonly Run[] {
    return this.#each(this.#view.runsOf(job));
  }

  *changesSince(index: number): Iterable<Change> {
    for (const change of this.#view.changesSince(index)) {
      const changes = change.changes
        .map(({ before, after }) => ({ before: this.#one(before), after: this.#one(after) }))
        .filter(({ before, after }) => (before ?? after) !== undefined);
      yield { ...change, changes };
    }
  }

  objectAt(table: TableName, name: string, index: number): OrionObject | undefined {
    return this.#one(this.#view.objectAt(table, name, index));
  }

  valuesAt(table: TableName, index: number): Iterable<OrionObject> {
    return this.#each(this.#view.valuesAt(table, index));
  }

  /** The digest of a body would reveal a short value of a setting. */
  operation(id: string): OperationRow | undefined {
    const row = this.#view.operation(id);
    if (row === undefined || this.#isHidden(row)) return undefined;
    if (!this.#isReadonly) return row;
    const { bodyDigest: _digest, ...shown } = row;
    return shown;
  }

  /** `readonly` does not see the audit. */
  operationsBefore(index: number, count: number): readonly OperationRow[] {
    if (this.#isReadonly) return [];
    const shown: OperationRow[] = [];
    // A page with only hidden rows would end the list.
    for (let below = index; shown.length < count;) {
      const rows = this.#view.operationsBefore(below, count - shown.length);
      const last = rows.at(-1);
      if (last === undefined) break;
      shown.push(...rows.filter((row) => !this.#isHidden(row)));
      below = last.index;
    }
    return shown;
  }

  operationCountBefore(index: number): number {
    return this.#view.operationCountBefore(index);
  }

  revisionsOf(service: string): readonly RevisionRow[] {
    const rows = this.#view.revisionsOf(service);
    return this.#isReadonly ? rows.map(revisionWithoutValues) : rows;
  }

  get #isReadonly(): boolean {
    return this.#viewer.role === 'readonly';
  }

  /** A hub does not see the members of its member. */
  #isHidden({ path }: OperationRow): boolean {
    return this.#viewer.isHub && /^\/api\/clusters(\/|$)/.test(path);
  }

  #one<T extends OrionObject>(object: T | undefined): T | undefined {
    return object === undefined ? undefined : redact(this.#viewer, object);
  }

  #each<T extends OrionObject>(objects: Iterable<T>): readonly T[] {
    return Array.from(objects, (object) => this.#one(object)).filter((object) => object !== undefined);
  }
}
