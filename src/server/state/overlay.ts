// The overlay on which one command runs: reads go through to the tables, and writes stay in the overlay. That
// makes a command atomic: one that is refused or hits a bug is discarded with its overlay.
// Owns: the writes of one entry, and the metadata derived from it. Does not own: the tables.
// O1. The tables are never written here; `seal` returns what to write.
// O2. A row that ends up unchanged keeps its resourceVersion.
// O3. A changed row has the entry's index as its resourceVersion, and its generation increases only with its
//     spec.
// O4. Derived status agrees with the rows it is derived from, in every entry (status.ts).

import { assert } from '../../lib/assert.ts';
import { firstWhere } from '../../lib/first-where.ts';
import { asService, byRunNumber } from '../../model/jobs/jobs.ts';
import { type RowOf, type TableName, tableNames, tableOf } from '../../model/kinds.ts';
import type { Metadata } from '../../model/metadata.ts';
import type {
  Assignment,
  Backup,
  BackupTarget,
  Event,
  Image,
  Job,
  Node,
  Release,
  Repository,
  Route,
  Run,
  Secret,
  Service,
  Setting,
  Token,
  Volume,
} from '../../model/objects.ts';
import type { OperationRow, RevisionRow } from '../../model/records.ts';
import { secretsOf } from '../../model/security/secret-references.ts';
import { settingsOf } from '../../model/services/references.ts';
import { uidOf } from '../../model/uid.ts';
import type { Contents } from './contents.ts';
import { QueueOverlay } from './queue-overlay.ts';
import { byCodeUnits, type ObjectRow } from './row.ts';
import { same } from './same.ts';
import { SecurityRecords } from './security-records.ts';
import { isSameForServices, withNodeStatus, withServiceStatus } from './status.ts';
import type { Tables } from './table.ts';
import { timestamp } from './timestamp.ts';
import type { RowChange } from './view.ts';

/** The entry whose command runs. */
interface RunningEntry {
  readonly index: number;
  /** Milliseconds since 1970, stamped by the leader. */
  readonly time: number;
}

/** The cluster in which the command runs, and the actor that requested it. */
interface Origin {
  readonly clusterId: string;
  readonly actor: string;
  readonly role?: 'developer' | undefined;
  readonly timeZone?: string | undefined;
}

/** What an entry changes. */
export interface Sealed {
  readonly changes: readonly RowChange[];
  /** The level that is active from the next entry on. Undefined if unchanged. */
  readonly level: number | undefined;
  /** Revisions to put, and to delete. */
  readonly revisions: readonly { readonly row: RevisionRow; readonly isGone: boolean }[];
  /** Replaces all security records. Undefined if unchanged. */
  readonly security: SecurityRecords | undefined;
  readonly messages: ReturnType<QueueOverlay['writes']>;
}

/**
 * By table and name; undefined for a deleted row. Maps are created lazily, because most entries write to one
 * table.
 */
type Writes = { [Name in TableName]?: Map<string, RowOf[Name] | undefined> };

/**
 * Fence numbers reserved for the replicas of each entry. Rows depend on it, so changing it needs a new level.
 */
const fencesPerEntry = 100;

export class Overlay {
  readonly index: number;
  /** The entry's time as RFC 3339. */
  readonly time: string;
  /** The same in milliseconds since 1970. */
  readonly timeMs: number;
  /** The actor that requested this entry. */
  readonly actor: string;
  /** Whether the rows of this entry are to record that a developer wrote them. */
  readonly byDeveloper: boolean;
  /** That of the actor's machine. Undefined for UTC. */
  readonly timeZone: string | undefined;
  /**
   * The active level, which determines what this entry may write and how apply behaves (src/model/level.ts,
   * L3).
   */
  readonly level: number;
  readonly clusterId: string;
  #raisedLevel: number | undefined;
  readonly #tables: Tables;
  readonly #base: Pick<Contents, 'revisions' | 'security' | 'queues' | 'operations'>;
  readonly #writes: Writes = {};
  /** The keys of `#writes`. */
  readonly #written: TableName[] = [];
  /** The resulting revisions, oldest first, of each service whose revisions this entry writes. */
  #revisions: Map<string, readonly RevisionRow[]> | undefined;
  #deletedRevisions: RevisionRow[] | undefined;
  /** Names whose status `seal` recomputes (O4). */
  #touched: { readonly services: Set<string>; readonly nodes: Set<string> } | undefined;
  /** A copy, made on first use. */
  #security: SecurityRecords | undefined;
  #queues: QueueOverlay | undefined;
  #created = 0;
  #placed = 0;

  constructor(
    base: Pick<Contents, 'tables' | 'revisions' | 'level' | 'security' | 'queues' | 'operations'>,
    entry: RunningEntry,
    origin: Origin,
  ) {
    this.#base = base;
    this.#tables = base.tables;
    this.clusterId = origin.clusterId;
    this.index = entry.index;
    this.time = timestamp(entry.time);
    this.timeMs = entry.time;
    this.actor = origin.actor;
    this.level = base.level?.level ?? 1;
    this.timeZone = origin.timeZone;
    this.byDeveloper = origin.role === 'developer';
  }

  get<Name extends TableName>(table: Name, name: string): RowOf[Name] | undefined {
    const writes: ReadonlyMap<string, RowOf[Name] | undefined> | undefined = this.#writes[table];
    if (writes?.has(name) === true) return writes.get(name);
    return this.#tables[table].get(name) as RowOf[Name] | undefined;
  }

  /** The row as it was before this entry. */
  before<Name extends TableName>(table: Name, name: string): RowOf[Name] | undefined {
    return this.#tables[table].get(name) as RowOf[Name] | undefined;
  }

  /** Whether this entry has put or deleted the row. */
  writes(table: TableName, name: string): boolean {
    return this.#writes[table]?.has(name) === true;
  }

  /** Whether this entry changes `partOf` any row. The part of a row that does not exist is undefined. */
  changes<Name extends TableName>(table: Name, partOf: (row: RowOf[Name]) => unknown): boolean {
    const writes: ReadonlyMap<string, RowOf[Name] | undefined> | undefined = this.#writes[table];
    for (const [name, after] of writes ?? []) {
      const before = this.#tables[table].get(name) as RowOf[Name] | undefined;
      if (!same(before && partOf(before), after && partOf(after))) return true;
    }
    return false;
  }

  /** The table's size before this entry's writes. */
  sizeBefore(table: TableName): number {
    return this.#tables[table].size;
  }

  all<Name extends TableName>(table: Name): readonly RowOf[Name][] {
    const rows = this.#tables[table].values() as readonly RowOf[Name][];
    return merged<RowOf[Name]>(rows, this.#writes[table], () => true);
  }

  services(): readonly Service[] {
    return merged(this.#tables.service.values(), this.#writes.service, () => true);
  }

  nodes(): readonly Node[] {
    return merged(this.#tables.node.values(), this.#writes.node, () => true);
  }

  routes(): readonly Route[] {
    return merged(this.#tables.route.values(), this.#writes.route, () => true);
  }

  jobs(): readonly Job[] {
    return merged(this.#tables.job.values(), this.#writes.job, () => true);
  }

  settings(): readonly Setting[] {
    return merged(this.#tables.setting.values(), this.#writes.setting, () => true);
  }

  secrets(): readonly Secret[] {
    return merged(this.#tables.secret.values(), this.#writes.secret, () => true);
  }

  repositories(): readonly Repository[] {
    return merged(this.#tables.repository.values(), this.#writes.repository, () => true);
  }

  tokens(): readonly Token[] {
    return merged(this.#tables.token.values(), this.#writes.token, () => true);
  }

  images(): readonly Image[] {
    return merged(this.#tables.image.values(), this.#writes.image, () => true);
  }

  releases(): readonly Release[] {
    return merged(this.#tables.release.values(), this.#writes.release, () => true);
  }

  volumes(): readonly Volume[] {
    return merged(this.#tables.volume.values(), this.#writes.volume, () => true);
  }

  backups(): readonly Backup[] {
    return merged(this.#tables.backup.values(), this.#writes.backup, () => true);
  }

  backupTargets(): readonly BackupTarget[] {
    return merged(this.#tables.backupTarget.values(), this.#writes.backupTarget, () => true);
  }

  /** The audit record of an earlier entry, while it is kept. */
  operationAt(index: number): OperationRow | undefined {
    return this.#base.operations.before(index + 1, 1).find((row) => row.index === index);
  }

  /** Oldest first. */
  runsOf(job: string): readonly Run[] {
    return merged(this.#tables.run.ofJob(job), this.#writes.run, ({ spec }) => spec.job === job).toSorted(
      byRunNumber,
    );
  }

  /** As in `View`. */
  membersOf(app: string): readonly Service[] {
    const isMember = ({ spec }: Service | Job): boolean => spec.app === app;
    const jobs = merged(this.#tables.job.ofApp(app), this.#writes.job, isMember);
    return [
      ...merged(this.#tables.service.ofApp(app), this.#writes.service, isMember),
      ...jobs.map(asService),
    ];
  }

  /** Services whose spec names the setting. */
  servicesUsing(setting: string): readonly Service[] {
    const base = this.#tables.service.using(setting);
    return merged(base, this.#writes.service, ({ spec }) => settingsOf(spec).has(setting));
  }

  servicesWithSecret(secret: string): readonly Service[] {
    return this.services().filter(({ spec }) => secretsOf(spec).has(secret));
  }

  events(): readonly Event[] {
    return merged(this.#tables.event.values(), this.#writes.event, () => true);
  }

  assignmentsOfService(name: string): readonly Assignment[] {
    const base = this.#tables.assignment.ofService(name);
    return merged(base, this.#writes.assignment, (row) => row.spec.service === name);
  }

  assignmentsOfNode(name: string): readonly Assignment[] {
    const base = this.#tables.assignment.ofNode(name);
    return merged(base, this.#writes.assignment, (row) => row.spec.node === name);
  }

  /**
   * Metadata for a row that this entry creates. The uid includes the cluster id and log index, so it is never
   * reused.
   */
  metadata({ name, labels, owner }: Pick<Metadata, 'name' | 'labels' | 'owner'>): Metadata {
    assert(this.clusterId !== '', 'no command stands before genesis');
    this.#created += 1;
    return {
      annotations: {},
      createdAt: this.time,
      generation: 1,
      labels,
      name,
      ...(owner !== undefined && { owner }),
      resourceVersion: String(this.index),
      uid: uidOf(this.clusterId, this.index, this.#created),
      updatedAt: this.time,
    };
  }

  /** The fence of a replica that this entry places, higher than all earlier ones. */
  nextFence(): number {
    assert(this.#placed < fencesPerEntry, 'an entry places few replicas');
    this.#placed += 1;
    return this.index * fencesPerEntry + this.#placed - 1;
  }

  put<Name extends TableName>(table: Name, row: RowOf[Name]): void {
    this.#write(table, row.metadata.name, row);
    this.#touch(row);
  }

  delete(row: ObjectRow): void {
    this.#write(tableOf(row), row.metadata.name, undefined);
    this.#touch(row);
  }

  /** Oldest first. */
  revisionsOf(service: string): readonly RevisionRow[] {
    return this.#revisions?.get(service) ?? this.#base.revisions.of(service);
  }

  /** Replaces the row of the same service and revision, if there is one. */
  putRevision(row: RevisionRow): void {
    const rows = [...this.#otherRevisions(row), row].sort((a, b) => a.revision - b.revision);
    (this.#revisions ??= new Map()).set(row.service, rows);
  }

  /** `row`: one of `revisionsOf`. */
  deleteRevision(row: RevisionRow): void {
    (this.#revisions ??= new Map()).set(row.service, this.#otherRevisions(row));
    (this.#deletedRevisions ??= []).push(row);
  }

  /** Those that this entry has deleted. */
  get deletedRevisions(): readonly RevisionRow[] {
    return this.#deletedRevisions ?? [];
  }

  #otherRevisions({ service, revision }: RevisionRow): readonly RevisionRow[] {
    return this.revisionsOf(service).filter((other) => other.revision !== revision);
  }

  /** A writable copy of the security records. */
  get security(): SecurityRecords {
    this.#security ??= new SecurityRecords(this.#base.security.values());
    return this.#security;
  }

  get queues(): QueueOverlay {
    this.#queues ??= new QueueOverlay(this.#base.queues);
    return this.#queues;
  }

  /** Differs from `level` only in the entry that raises it. */
  get levelAfter(): number {
    return this.#raisedLevel ?? this.level;
  }

  raiseLevel(level: number): void {
    this.#raisedLevel = level;
  }

  /** Returns the changes of this entry. The overlay must not be written afterwards. */
  seal(): Sealed {
    if (this.#touched !== undefined) {
      for (const name of this.#touched.services) this.#deriveService(name);
      for (const name of this.#touched.nodes) this.#deriveNode(name);
    }
    const changes: RowChange[] = [];
    for (const table of this.#written.length > 1 ? tableNames : this.#written) {
      const writes = this.#writes[table];
      if (writes === undefined) continue;
      for (const [name, after] of writes) {
        const before = this.#tables[table].get(name);
        if (!same(before, after)) changes.push({ before, after: after && this.#stamped(after, before) });
      }
    }
    return {
      changes: changes.slice(), // without spare capacity: the window keeps it
      level: this.#raisedLevel,
      revisions: this.#changedRevisions(),
      security: this.#security,
      messages: this.#queues?.writes() ?? [],
    };
  }

  /** Leaves out the rows that end up unchanged (O2). */
  #changedRevisions(): Sealed['revisions'] {
    if (this.#revisions === undefined) return [];
    return [...this.#revisions].flatMap(([service, rows]) => {
      const before = new Map(this.#base.revisions.of(service).map((row) => [row.revision, row]));
      const left = new Set(rows.map(({ revision }) => revision));
      const gone = [...before.values()].filter(({ revision }) => !left.has(revision));
      const put = rows.filter((row) => !same(before.get(row.revision), row));
      return gone.map((row) => ({ row, isGone: true })).concat(put.map((row) => ({ row, isGone: false })));
    });
  }

  #write<Name extends TableName>(table: Name, name: string, row: RowOf[Name] | undefined): void {
    const writes: Map<string, RowOf[Name] | undefined> = this.#writes[table] ?? new Map();
    if (writes.size === 0) this.#written.push(table);
    writes.set(name, row);
    this.#writes[table] = writes as Writes[Name];
  }

  #touch(row: ObjectRow): void {
    if (row.kind !== 'Service' && row.kind !== 'Assignment' && row.kind !== 'Node') return;
    const { services, nodes } = (this.#touched ??= { services: new Set(), nodes: new Set() });
    if (row.kind === 'Service') services.add(row.metadata.name);
    if (row.kind === 'Assignment') {
      services.add(row.spec.service);
      nodes.add(row.spec.node);
    }
    if (row.kind === 'Node') {
      const { name } = row.metadata;
      nodes.add(name);
      // Every agent registers with each new leader, which usually changes nothing for the services.
      if (isSameForServices(this.#tables.node.get(name), this.get('node', name))) return;
      for (const assignment of this.assignmentsOfNode(name)) services.add(assignment.spec.service);
      for (const { metadata, spec } of this.services())
        if (spec.everyNode === true) services.add(metadata.name);
    }
  }

  #deriveService(name: string): void {
    const service = this.get('service', name);
    if (service === undefined) return;
    const derived = withServiceStatus(service, {
      assignments: this.assignmentsOfService(name),
      nodes: () => this.nodes(),
      isNodeReady: (node) => this.get('node', node)?.status.state === 'ready',
      time: this.time,
    });
    this.#write('service', name, derived);
  }

  #deriveNode(name: string): void {
    const node = this.get('node', name);
    if (node !== undefined) this.#write('node', name, withNodeStatus(node, this.assignmentsOfNode(name)));
  }

  /** Gives a changed row the entry's index as its version, and a new generation if its spec has changed (O3). */
  #stamped(after: ObjectRow, before: ObjectRow | undefined): ObjectRow {
    if (before === undefined) return after;
    const generation = before.metadata.generation + (same(before.spec, after.spec) ? 0 : 1);
    const resourceVersion = String(this.index);
    return { ...after, metadata: { ...after.metadata, generation, resourceVersion, updatedAt: this.time } };
  }
}

/** `base` with `writes` applied, sorted by name. */
function merged<T extends ObjectRow>(
  base: readonly T[],
  writes: ReadonlyMap<string, T | undefined> | undefined,
  belongs: (row: T) => boolean,
): readonly T[] {
  if (writes === undefined) return base;
  if (writes.size === 1) {
    // Fast path for the common case: no other row has to be read.
    const [[name, row]] = [...writes] as [[string, T | undefined]];
    const at = firstWhere(base, ({ metadata }) => metadata.name >= name);
    const replaced = base[at]?.metadata.name === name ? 1 : 0;
    return row !== undefined && belongs(row)
      ? base.toSpliced(at, replaced, row)
      : base.toSpliced(at, replaced);
  }
  const rows = base.filter((row) => !writes.has(row.metadata.name));
  for (const row of writes.values()) if (row !== undefined && belongs(row)) rows.push(row);
  return rows.sort((a, b) => byCodeUnits(a.metadata.name, b.metadata.name));
}
