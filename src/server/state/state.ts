// The replicated state machine: entries in, results and changes out. The same entries give the same rows on
// every peer.
// Owns: the rows, the applied index, and which rows are not flushed yet. Does not own: the disk, the log.
// S1. Entries are applied strictly in order, and each advances `appliedIndex`, whatever the result of its
//     command.
// S2. Apply uses no clock, randomness or locale, and nothing outside the rows and the entry.
// S3. Apply never throws because of a command's content. A bug discards the command, returns INTERNAL with
//     the index, the same on every peer, and leaves the rows unchanged.
// S4. A refused command changes no object.
// S5. A user's operation is applied once, however often it is sent; its result is recorded (operations.ts).

import { assert, present, unreachable } from '../../lib/assert.ts';
import { messageOf } from '../../lib/errors.ts';
import { anonymousActor, automaticActor } from '../../model/actors.ts';
import {
  type ApplyResult,
  type Command,
  type CommandBody,
  type CommandResult,
  commandSchemaVersion,
  type EntryResult,
  type Origin,
} from '../../model/command.ts';
import { asService, byRunNumber } from '../../model/jobs/jobs.ts';
import { type RowOf, type TableName, tableOf } from '../../model/kinds.ts';
import { firstLevel } from '../../model/level.ts';
import type { Assignment, Event, Node, Run, Service, Setting } from '../../model/objects.ts';
import type { LevelRow, OperationRow, RevisionRow } from '../../model/records.ts';
import { type Reason, renderReason } from '../../model/refusals/reason.ts';
import { describeAccessChange } from './access-changes.ts';
import { replyWithoutRun, type MembersChanged, outcomeOf, remember } from './apply/operation.ts';
import { afterCommand } from './apply/registry.ts';
import { runCommand } from './apply/run.ts';
import { revokeTokensOfRemoved } from './apply/token.ts';
import { refused } from './apply/validate.ts';
import { refusalForDeveloper, refusalForImages } from './authorization.ts';
import type { Bundles } from './bundles.ts';
import { atOnce, type Contents, contentsInSteps, contentsOf, rowsOf } from './contents.ts';
import { Overlay, type Sealed } from './overlay.ts';
import { byCodeUnits, levelKey, type ObjectRow, type Row, type RowKey, type RowWrite } from './row.ts';
import { emptyStateHash, IncrementalHash } from './state-hash.ts';
import { writesOf } from './stored.ts';
import { putRow, type Tables } from './table.ts';
import { timestamp } from './timestamp.ts';
import type { Change, QueuesView, RowChange, SecurityView, TableView, View } from './view.ts';

/** A committed entry, decoded. */
export interface Applicable {
  readonly index: number;
  readonly term: number;
  /** Milliseconds since 1970, stamped by the leader. */
  readonly time: number;
  readonly payload:
    | { readonly kind: 'noop' }
    | { readonly kind: 'genesis'; readonly clusterId: string; readonly level?: number | undefined }
    | MembersChanged
    | { readonly kind: 'command'; readonly command: Command };
}

export interface ApplyOutcome {
  /** Undefined for entries other than commands. */
  readonly result: EntryResult | undefined;
  readonly changes: readonly RowChange[];
}

/** A complete state as flushed to disk. A new peer has index 0, no rows and an empty cluster id. */
export interface RestoredState {
  readonly applied: number;
  readonly clusterId: string;
  readonly rows: ReadonlyMap<RowKey, Row>;
  /** The hash of the rows (state-hash.ts). */
  readonly hash: string;
}

export class State implements View {
  #contents: Contents = contentsOf([]);
  #appliedIndex = 0;
  #clusterId = '';
  #dirty = new Map<RowKey, Row | undefined>();
  #hash = new IncrementalHash(emptyStateHash);

  constructor(restored: RestoredState) {
    atOnce(this.replace(restored));
  }

  /**
   * Loads `restored` in steps, and switches to it atomically in the last one. Until then reads see the old
   * state, and no entry may be applied. Unflushed changes are discarded.
   */
  *replace(restored: RestoredState): Generator<undefined, void> {
    this.#contents = yield* contentsInSteps(restored.rows.values());
    this.#appliedIndex = restored.applied;
    this.#clusterId = restored.clusterId;
    this.#dirty = new Map();
    this.#hash = new IncrementalHash(restored.hash);
  }

  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  get clusterId(): string {
    return this.#clusterId;
  }

  get services(): TableView<Service> {
    return this.#tables.service;
  }

  get nodes(): TableView<Node> {
    return this.#tables.node;
  }

  get assignments(): TableView<Assignment> {
    return this.#tables.assignment;
  }

  get settings(): TableView<Setting> {
    return this.#tables.setting;
  }

  get events(): TableView<Event> {
    return this.#tables.event;
  }

  get level(): number {
    return this.#contents.level?.level ?? firstLevel;
  }

  get security(): SecurityView {
    return this.#contents.security;
  }

  get queues(): QueuesView {
    return this.#contents.queues;
  }

  /** Whether the last entry changed a message. */
  get hasChangedQueues(): boolean {
    return this.#contents.queues.changedAt === this.#appliedIndex;
  }

  table<Name extends TableName>(name: Name): TableView<RowOf[Name]> {
    return this.#tables[name] as TableView<RowOf[Name]>;
  }

  assignmentsOfService(name: string): readonly Assignment[] {
    return this.#tables.assignment.ofService(name);
  }

  assignmentsOfNode(name: string): readonly Assignment[] {
    return this.#tables.assignment.ofNode(name);
  }

  membersOf(app: string): readonly Service[] {
    return [...this.#tables.service.ofApp(app), ...this.#tables.job.ofApp(app).map(asService)];
  }

  runsOf(job: string): readonly Run[] {
    return this.#tables.run.ofJob(job).toSorted(byRunNumber);
  }

  get windowStart(): number {
    return this.#contents.window.start;
  }

  changesSince(index: number): readonly Change[] {
    return this.#contents.window.since(index);
  }

  objectAt(table: TableName, name: string, index: number): ObjectRow | undefined {
    return this.#contents.window.objectAt(table, name, { index, now: this.#tables[table].get(name) });
  }

  valuesAt(table: TableName, index: number): readonly ObjectRow[] {
    const was = this.#contents.window.befores(table, index);
    const now: readonly ObjectRow[] = this.#tables[table].values();
    if (was.size === 0) return now;
    const rows = now.filter(({ metadata }) => !was.has(metadata.name));
    for (const row of was.values()) if (row !== undefined) rows.push(row);
    return rows.sort((a, b) => byCodeUnits(a.metadata.name, b.metadata.name));
  }

  operation(id: string): OperationRow | undefined {
    return this.#contents.operations.get(id);
  }

  operationsBefore(index: number, count: number): readonly OperationRow[] {
    return this.#contents.operations.before(index, count);
  }

  operationCountBefore(index: number): number {
    return this.#contents.operations.countBefore(index);
  }

  revisionsOf(service: string): readonly RevisionRow[] {
    return this.#contents.revisions.of(service);
  }

  /** Only a migration and a sandbox pass another `run` (offline/migrate.ts, sandbox.ts). */
  apply(entry: Applicable, run = runCommand): ApplyOutcome {
    assert(entry.index === this.#appliedIndex + 1, 'entries are applied in order, each once'); // S1
    this.#appliedIndex = entry.index;
    const { payload } = entry;
    switch (payload.kind) {
      case 'noop':
        return { result: undefined, changes: [] };
      case 'genesis':
        this.#clusterId = payload.clusterId;
        if (payload.level !== undefined) this.#raiseLevel(payload.level);
        return { result: undefined, changes: [] };
      case 'members':
        return this.#applyMembers(payload, entry);
      case 'command':
        return this.#applyCommand(payload.command, entry, run);
      default:
        return unreachable(payload);
    }
  }

  /** The result of applying the command as the next entry. Nothing is stored. */
  dryRun(
    body: CommandBody,
    entry: { readonly term: number; readonly time: number },
    role?: Origin['role'],
  ): { readonly result: CommandResult } & Pick<Sealed, 'changes' | 'revisions'> {
    const command: Command = { ...body, schema: commandSchemaVersion, requestId: '' };
    const { result, sealed } = this.#execute(command, { ...entry, index: this.#appliedIndex + 1 }, role);
    return { result: withMessage(result), changes: sealed.changes, revisions: sealed.revisions };
  }

  /** All rows, in no order. */
  rows(): Iterable<Row> {
    return rowsOf(this.#contents);
  }

  /** Number of rows changed since the last `takeDirty`. */
  get dirtyCount(): number {
    const { window, operations } = this.#contents;
    return this.#dirty.size + window.bundles.dirtyCount + operations.bundles.dirtyCount;
  }

  /** The rows changed since the last call, as they are now; `undefined` for a deleted one. */
  takeDirty(): ReadonlyMap<RowKey, Row | undefined> {
    const dirty = this.#dirty;
    this.#dirty = new Map();
    for (const bundles of this.#bundles) bundles.takeDirty(dirty);
    return dirty;
  }

  /**
   * The hash of all rows as of `appliedIndex`, the same on every peer. Its cost is proportional to the
   * changes since the last call.
   */
  hash(): string {
    for (const bundles of this.#bundles) this.#hash.add(bundles.takeDelta());
    return this.#hash.value();
  }

  #applyMembers({ origin, outcome }: MembersChanged, entry: Applicable): ApplyOutcome {
    const overlay = new Overlay(this.#contents, entry, { clusterId: this.#clusterId, actor: origin.actor });
    if (outcome.members !== undefined) revokeTokensOfRemoved(overlay, outcome.members);
    const sealed = overlay.seal();
    this.#store(entry, sealed);
    remember(this.#contents.operations, origin, entry, outcome);
    return { result: undefined, changes: sealed.changes };
  }

  /** Applies a command, unless its operation is known (S5). */
  #applyCommand(command: Command, entry: Applicable, run: typeof runCommand): ApplyOutcome {
    const { origin } = command;
    const { operations } = this.#contents;
    const answer =
      origin && replyWithoutRun(operations, origin, (kind, name, index) => this.#found(kind, name, index));
    if (answer !== undefined) return { result: answer, changes: [] };
    const { result, sealed } = this.#execute(command, entry, origin?.role, run);
    const message =
      origin && result.kind !== 'refused' ? describeAccessChange(this, command, sealed.changes) : undefined;
    this.#store(entry, sealed);
    if (origin !== undefined) {
      const outcome = outcomeOf(command, result);
      remember(operations, origin, entry, message === undefined ? outcome : { ...outcome, message });
    }
    return { result: withMessage(result), changes: sealed.changes };
  }

  /** An object as of `index`, or its current version if the change window does not reach that far. */
  #found(kind: ObjectRow['kind'], name: string, index: number): ObjectRow | undefined {
    const table = tableOf({ kind });
    return index >= this.windowStart ? this.objectAt(table, name, index) : this.#tables[table].get(name);
  }

  #execute(
    command: Command,
    entry: { readonly index: number; readonly term: number; readonly time: number },
    role: Origin['role'],
    run = runCommand,
  ): { result: ApplyResult; sealed: Sealed } {
    try {
      const unnamed = this.level >= 6 ? automaticActor : anonymousActor;
      const { actor = unnamed, timeZone } = command.origin ?? {};
      const overlay = new Overlay(this.#contents, entry, {
        clusterId: this.#clusterId,
        actor,
        role,
        timeZone,
      });
      const result = run(overlay, command, entry.term);
      if (result.kind === 'refused') return { result, sealed: nothing }; // S4
      afterCommand(overlay, this);
      const sealed = overlay.seal();
      const refusal =
        (role === 'developer' ? refusalForDeveloper(this, command, sealed.changes) : undefined) ??
        refusalForImages(this, command, sealed.changes);
      if (refusal !== undefined) return { result: refusal, sealed: nothing };
      return { result: this.#asSealed(result, sealed.changes), sealed };
    } catch (error) {
      const reason: Reason = ['internal-error', entry.index, command.kind, ['detail', messageOf(error)]];
      return { result: refused('INTERNAL', reason), sealed: nothing }; // S3
    }
  }

  /** Replaces the result's object with its final form, including version and derived status. */
  #asSealed(result: ApplyResult, changes: readonly RowChange[]): ApplyResult {
    if (result.kind !== 'object') return result;
    const { kind, metadata } = result.object;
    const changed = changes.find(
      ({ after }) => after?.kind === kind && after.metadata.name === metadata.name,
    );
    const object = changed?.after ?? this.#tables[tableOf(result.object)].get(metadata.name);
    assert(object !== undefined, 'an object that is answered is there');
    return { ...result, object };
  }

  #store({ index, time }: Applicable, { changes, level, revisions, security, messages }: Sealed): void {
    if (level !== undefined) this.#raiseLevel(level);
    for (const change of changes) this.#write(change);
    for (const { row, isGone } of revisions) {
      const kept = this.#contents.revisions;
      this.#markDirty(isGone ? kept.delete(row) : kept.put(row));
    }
    if (security !== undefined) {
      for (const write of security.writesSince(this.#contents.security)) this.#markDirty(write);
      this.#contents.security = security;
    }
    this.#contents.queues.commit(index, messages);
    for (const write of messages) this.#markDirty(write);
    if (changes.length === 0) return;
    this.#contents.window.push({ index, time: timestamp(time), changes });
  }

  #raiseLevel(level: number): void {
    const before = this.#contents.level;
    const after: LevelRow = { kind: 'Level', level };
    this.#contents.level = after;
    this.#markDirty({ key: levelKey, before, after });
  }

  #write({ before, after }: RowChange): void {
    const row = present(after ?? before, 'a change has an object');
    if (after !== undefined) putRow(this.#tables, after);
    else this.#tables[tableOf(row)].delete(row.metadata.name);
    for (const write of writesOf({ before, after })) this.#markDirty(write);
  }

  #markDirty({ key, before, after }: RowWrite): void {
    this.#dirty.set(key, after);
    this.#hash.onChange(key, { before, after });
  }

  get #bundles(): readonly Bundles[] {
    return [this.#contents.window.bundles, this.#contents.operations.bundles];
  }

  get #tables(): Tables {
    return this.#contents.tables;
  }
}

function withMessage(result: ApplyResult): CommandResult {
  if (result.kind !== 'refused') return result;
  const { reason, ...refusal } = result;
  return { ...refusal, message: renderReason(reason) };
}

const nothing: Sealed = { changes: [], level: undefined, revisions: [], security: undefined, messages: [] };
