// Brings the rows of an earlier release to `oldestLevel`, in memory, for a restore or a recovery (state/migrations/ has the steps).
// The entries after the last flush were written for the old rules of apply, which this build does not have. They run under today's:
// M1. A plan of the leader that is stale now is dropped. The new leader plans again.
// M2. No acknowledged request is dropped. If today's rules refuse several writers on one volume or directory, the request is applied,
//     and the services that it changed are stopped.
// M3. A request is left out only if the old rules have certainly refused it, too. In every other case the migration fails. After a
//     dropped plan, the rows may differ from those that the old rules saw, so fewer refusals are certain.
// M4. The migration changes no resourceVersion, so the preconditions of those requests still hold.

import { OrionError } from '../../lib/errors.ts';
import { type Command, commandSchemaVersion } from '../../model/command.ts';
import { oldestLevel, oldestRelease } from '../../model/level.ts';
import { runCommand } from '../state/apply/run.ts';
import { stopService } from '../state/apply/stopping.ts';
import { migrateRows } from '../state/migrations/migrations.ts';
import type { Overlay } from '../state/overlay.ts';
import { keyOf, levelIn, type ObjectRow, type Row, type RowKey } from '../state/row.ts';
import { same } from '../state/same.ts';
import { emptyStateHash } from '../state/state-hash.ts';
import { type Applicable, State } from '../state/state.ts';

type Rows = ReadonlyMap<RowKey, Row>;

export interface OlderState {
  readonly clusterId: string;
  /** Of the last entry that `rows` include. */
  readonly index: number;
  readonly time: number;
  readonly rows: Rows;
}

export interface Migrated {
  readonly rows: Rows;
  /** The services of M2. */
  readonly stopped: readonly string[];
}

/** `tail`: the entries after `older.index`. Throws CONFLICT (M3). */
export function migrate(older: OlderState, tail: readonly Applicable[] = []): Migrated {
  const level = levelIn(older.rows);
  const state = stateOf({ ...older, rows: raise(older, tail.at(-1) ?? older) });
  const stopped = new Set<string>();
  let reason: readonly unknown[] = [];
  let hasDroppedPlan = false;
  const run: typeof runCommand = (overlay, command, term) => {
    const result = runCommand(overlay, command, term);
    reason = result.kind === 'refused' ? result.reason : [];
    if (level >= oneWriterLevel || !isAboutWriters(reason)) return result;
    for (const name of stopChanged(overlay)) stopped.add(name); // M2
    return { kind: 'done' };
  };
  for (const entry of tail) {
    reason = [];
    const { result } = state.apply(entry, run);
    if (entry.payload.kind !== 'command' || result?.kind !== 'refused') continue;
    const { command } = entry.payload;
    if ('fence' in command) {
      hasDroppedPlan = true; // M1
      continue;
    }
    const wasRefused =
      isRefusedAtAnyLevel(command, result.code) ||
      (level >= oneWriterLevel && isAboutWriters(reason)) ||
      (!hasDroppedPlan && unchangedReasons.has(reason[0]));
    if (!wasRefused) throw cannotMigrate(command, result.message); // M3
  }
  return { rows: rowsOf(state), stopped: [...stopped] };
}

/** Runs the migrations as an entry after `last`, so that the ids which they make are new. */
function raise(older: OlderState, last: Pick<Applicable, 'index' | 'time'>): Rows {
  const state = stateOf({ ...older, index: last.index });
  const body = { kind: 'level.raise', fence: { term: 0 }, level: oldestLevel } as const;
  const command: Command = { ...body, schema: commandSchemaVersion, requestId: '' };
  const entry = {
    index: last.index + 1,
    term: 0,
    time: last.time,
    payload: { kind: 'command', command },
  } as const;
  // Not by the command itself, which waits for an unfinished upgrade.
  const { result } = state.apply(entry, (overlay) => {
    migrateRows(overlay, oldestLevel);
    return { kind: 'done' };
  });
  if (result?.kind === 'refused') throw new OrionError(result.code, result.message);
  const rows = [...rowsOf(state)].filter(([, { kind }]) => kind !== 'Changes');
  return new Map(rows.map(([key, row]) => [key, withVersionOf(older.rows.get(key), row)]));
}

/** `row` with the resourceVersion that it had before (M4). */
function withVersionOf(before: Row | undefined, row: Row): Row {
  const resourceVersion = before && metadataOf(before)?.resourceVersion;
  if (resourceVersion === undefined) return row;
  const revert = <T extends Pick<ObjectRow, 'metadata'>>(object: T): T => ({
    ...object,
    metadata: { ...object.metadata, resourceVersion },
  });
  if (row.kind === 'Head') return { ...row, object: revert(row.object) };
  return 'metadata' in row ? revert(row) : row;
}

function metadataOf(row: Row): ObjectRow['metadata'] | undefined {
  if (row.kind === 'Head') return row.object.metadata;
  return 'metadata' in row ? row.metadata : undefined;
}

/** From this level on, apply has refused a second writer. */
const oneWriterLevel = 4;

/** These checks of services come last, so the overlay has all writes of the request. */
const isAboutWriters = ([name, kind]: readonly unknown[]): boolean =>
  name === 'directory-shared' || (name === 'many-writers' && kind === 'Service');

function stopChanged(overlay: Overlay): readonly string[] {
  const names = overlay
    .services()
    .filter(({ metadata, spec }) => !same(overlay.before('service', metadata.name)?.spec, spec))
    .map(({ metadata }) => metadata.name);
  for (const name of names) stopService(overlay, { kind: 'service.stop', name });
  return names;
}

/** These refusals are the same at every level. A failed `ifMatch` is not: today's rules may have changed its object in the tail. */
const isRefusedAtAnyLevel = (command: Command, code: string): boolean =>
  ['NOT_FOUND', 'IDEMPOTENCY_EXPIRED', 'IDEMPOTENCY_MISMATCH'].includes(code) ||
  (code === 'PRECONDITION_FAILED' && !('ifMatch' in command));

/** Every level that has the request refuses it for the same rows. */
const unchangedReasons: ReadonlySet<unknown> = new Set([
  'invitation-expired',
  'invitation-unknown',
  'invitation-used',
  'no-canary',
  'no-rollout',
  'node-not-down',
  'run-ended',
  'service-autoscales',
  'service-listed-twice',
  'service-on-every-node',
  'token-exists',
]);

function cannotMigrate({ kind, origin }: Command, why: string): OrionError {
  const request = origin === undefined ? kind : `${origin.method} ${origin.path}`;
  return new OrionError(
    'CONFLICT',
    `This peer was killed just after a request (${request}) that this version refuses: ${why} Its data is not migrated. Start the peer ` +
      `with its own release, stop it cleanly once it has a leader, and repeat this command. Or upgrade to orion ${oldestRelease} first.`,
  );
}

/** Its hash is not used: carry-over.ts computes that of the result. */
const stateOf = ({ clusterId, index, rows }: OlderState): State =>
  new State({ applied: index, clusterId, rows, hash: emptyStateHash });

const rowsOf = (state: State): Rows => new Map([...state.rows()].map((row) => [keyOf(row), row]));
