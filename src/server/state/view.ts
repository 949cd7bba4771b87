// The read-only view of the state for controllers, the dispatcher and the API. Its results are as of
// `appliedIndex`; rows are never mutated, so a row that was read stays valid.

import type { MessageKey, MessageRow, MessageState, QueueCounts } from '../../model/jobs/queue-records.ts';
import type { RowOf, TableName } from '../../model/kinds.ts';
import type { Assignment, Event, Node, Run, Service, Setting } from '../../model/objects.ts';
import type { OperationRow, RevisionRow } from '../../model/records.ts';
import type { AccountRow } from '../../model/security/accounts.ts';
import type { LoginsRow } from '../../model/security/logins.ts';
import type {
  CredentialRow,
  InviteRow,
  MachineRole,
  SealedSecretRow,
  SecurityRow,
} from '../../model/security/security.ts';
import type { EndedSessionsRow } from '../../model/security/sessions.ts';
import type { TakeoverRow } from '../../model/takeover.ts';
import type { ObjectRow } from './row.ts';

/** A read-only table. Iteration is ordered by name in code units. */
export interface TableView<T extends ObjectRow> {
  readonly size: number;
  get(name: string): T | undefined;
  values(): Iterable<T>;
}

/** The cluster's security records. */
export interface SecurityView {
  /** Undefined in an insecure cluster. */
  readonly cluster: SecurityRow | undefined;
  readonly takeover: TakeoverRow | undefined;
  /** Undefined for a machine that does not belong to the cluster. */
  credential(role: MachineRole, name: string): CredentialRow | undefined;
  credentials(): readonly CredentialRow[];
  /** `id`: SHA-256 of its secret, in hex. */
  invite(id: string): InviteRow | undefined;
  endedSessions(token: string): EndedSessionsRow | undefined;
  /** Read it through `loginsOf`, which leaves out what is no longer valid. */
  logins(token: string): LoginsRow | undefined;
  /** The names that have such a record, sorted. */
  namesWithLogins(): readonly string[];
  /** Read it through `boundAccount`, which leaves out those of another provider. */
  account(email: string): AccountRow | undefined;
  accounts(): readonly AccountRow[];
  /** The sealed value of a service's secret. */
  secret(name: string): SealedSecretRow | undefined;
  secrets(): readonly SealedSecretRow[];
}

/** The messages of all queues. A queue that was never used is empty. */
export interface QueuesView {
  /** Sorted names of the queues that have messages. */
  names(): readonly string[];
  counts(queue: string): QueueCounts;
  /** In the order of delivery. The list is valid until the next entry is applied. */
  messages(queue: string, state: MessageState): readonly MessageRow[];
  get(key: MessageKey): MessageRow | undefined;
  /** The hidden message with this receipt. */
  delivered(receipt: string): MessageRow | undefined;
  /** The messages that have a timer, in no order. */
  timed(): Iterable<MessageRow>;
}

export interface View {
  /** Log index up to which everything is applied. */
  readonly appliedIndex: number;
  /** Empty before genesis was applied. */
  readonly clusterId: string;
  /** The active level of the cluster (src/model/level.ts). */
  readonly level: number;
  /** Replaced by a new object on each change. */
  readonly security: SecurityView;
  readonly queues: QueuesView;
  readonly services: TableView<Service>;
  readonly nodes: TableView<Node>;
  readonly assignments: TableView<Assignment>;
  readonly settings: TableView<Setting>;
  readonly events: TableView<Event>;
  /** Any table, including those without a property here. */
  table<Name extends TableName>(name: Name): TableView<RowOf[Name]>;
  /** Assignments of a service (by name, across all its uids and revisions), sorted by name. */
  assignmentsOfService(name: string): readonly Assignment[];
  assignmentsOfNode(name: string): readonly Assignment[];
  /** The services of an app, then its jobs as `job/NAME` (src/model/jobs/jobs.ts). */
  membersOf(app: string): readonly Service[];
  /** Oldest first. */
  runsOf(job: string): readonly Run[];

  /**
   * The change window has every object change with an index above this one, including the previous version
   * (window.ts).
   */
  readonly windowStart: number;
  /** The changes with an index above `index`, oldest first. `index` is at least `windowStart`. */
  changesSince(index: number): Iterable<Change>;
  /** An object as it was at `index`, which is from `windowStart` to `appliedIndex`. */
  objectAt(table: TableName, name: string, index: number): ObjectRow | undefined;
  /** A table as it was at `index`, which is from `windowStart` to `appliedIndex`. Sorted by name. */
  valuesAt(table: TableName, index: number): Iterable<ObjectRow>;

  operation(id: string): OperationRow | undefined;
  /** At most `count` operations with an index below `index`, newest first. */
  operationsBefore(index: number, count: number): readonly OperationRow[];
  /** The number of operations with an index below `index`. */
  operationCountBefore(index: number): number;
  /** Oldest first. */
  revisionsOf(service: string): readonly RevisionRow[];
}

/** One object that an entry changed; `before` or `after` is absent when it was created or deleted. */
export interface RowChange {
  readonly before: ObjectRow | undefined;
  readonly after: ObjectRow | undefined;
}

/** What one entry changed. */
export interface Change {
  readonly index: number;
  /** The entry's time as RFC 3339. */
  readonly time: string;
  readonly changes: readonly RowChange[];
}
