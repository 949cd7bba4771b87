// Admission control for holds (hold.ts): a table that says, for each kind of hold and each action on its app,
// whether the action proceeds, waits, ends the hold, or is refused. Apply, the controllers and the routes
// call `admit` or `blockingHold` before they act. A new kind of hold or a new action does not compile without
// its cells. Loads without zod.
//
// The table follows three principles:
// - Stop, delete and failovers are never delayed.
// - Automatic actions wait for the hold.
// - A user's command takes effect, at once or after the hold. It is refused only if it could not be carried
//   out, or would be overwritten.

import { type Hold, type HoldScope, holdsOn, type Phase } from './hold.ts';

/**
 * go: the action happens now, and the hold goes on. wait: it happens after the hold, without another request.
 * preempt: it happens now, and the hold ends. refuse: it does not happen.
 */
export type Verdict = 'go' | 'wait' | 'preempt' | 'refuse';

/** One verdict for all phases, or one for each. */
type Cell<Allowed extends Verdict = Verdict> =
  | Allowed
  | readonly [preparing: Allowed, stopping: Allowed, changing: Allowed, starting: Allowed];

type NeverDelayed = Cell<'go' | 'preempt'>;
type MayWait = Cell<'go' | 'wait'>;

/** The verdicts under one kind of hold. The type of each cell limits the verdicts that its action may get. */
interface Row {
  readonly stop: NeverDelayed;
  /** Deleting the app, or one of its services. */
  readonly delete: NeverDelayed;
  readonly failover: NeverDelayed;
  readonly start: Cell<'go' | 'wait' | 'preempt'>;
  readonly restart: Cell;
  /** A change of a service, or of a value that it uses, that keeps its image. */
  readonly edit: Cell<'go' | 'wait' | 'preempt'>;
  /** A change that names another image. */
  readonly editImage: Cell<'go' | 'wait' | 'preempt'>;
  /** An update, or an undo with data, that a user requests. */
  readonly update: Cell<'refuse'>;
  readonly move: Cell<'go' | 'preempt' | 'refuse'>;
  /** A restore, an import, or protecting an app. */
  readonly restore: Cell<'go' | 'preempt' | 'refuse'>;
  readonly restoreFile: Cell<'go' | 'refuse'>;
  /** A requested backup, copy or restore test. */
  readonly task: Cell<'go' | 'refuse'>;
  readonly scheduledTask: MayWait;
  readonly automaticUpdate: MayWait;
  /** A scheduled or requested one. One that has begun ends, and begins again after the hold. */
  readonly rehearsal: MayWait;
  /** The start of an attempt of a job. */
  readonly job: MayWait;
  /** A failed rollout returns to an earlier revision. */
  readonly revert: MayWait;
  /** A volume becomes synchronous, or stops being so. */
  readonly switchMirror: MayWait;
  /** A drain, or a rebalance, moves the volumes. */
  readonly drain: MayWait;
  /** A drain stops the replicas at its deadline. */
  readonly evict: Cell<'go' | 'wait' | 'preempt'>;
  /** The deployment of a commit from a followed git repository. */
  readonly deployment: MayWait;
  /** A cluster upgrade restarts the next machine. */
  readonly upgrade: MayWait;
}

export type Action = keyof Row;

/** Until its new images start, an update has changed nothing, and so can give way. */
const update: Row = {
  stop: ['preempt', 'go', 'go', 'go'], // A stopped service could not be tried with its new image.
  delete: ['preempt', 'preempt', 'preempt', 'go'],
  failover: ['preempt', 'preempt', 'preempt', 'go'],
  start: ['go', 'wait', 'wait', 'go'],
  restart: ['preempt', 'refuse', 'refuse', 'go'],
  edit: ['preempt', 'preempt', 'preempt', 'go'],
  editImage: 'preempt',
  update: 'refuse',
  move: ['preempt', 'preempt', 'preempt', 'go'],
  restore: 'preempt',
  restoreFile: ['go', 'go', 'refuse', 'refuse'], // A rollback would overwrite the file.
  task: 'go',
  scheduledTask: ['go', 'wait', 'wait', 'wait'],
  automaticUpdate: 'wait',
  rehearsal: 'wait',
  job: ['go', 'wait', 'wait', 'wait'],
  revert: ['go', 'wait', 'wait', 'wait'],
  switchMirror: 'wait',
  drain: 'wait',
  evict: ['preempt', 'wait', 'wait', 'wait'],
  deployment: 'wait',
  upgrade: 'wait',
};

/**
 * The rollback of a failed update begins with `stopping`. Once an undo restores data, it must continue until
 * the images match that data.
 */
const undo: Row = {
  stop: 'go',
  delete: 'go',
  failover: 'go',
  start: ['go', 'wait', 'wait', 'go'],
  restart: ['go', 'refuse', 'refuse', 'go'],
  edit: ['go', 'wait', 'wait', 'go'],
  editImage: ['go', 'wait', 'wait', 'go'],
  update: 'refuse',
  move: 'go',
  restore: ['preempt', 'preempt', 'refuse', 'go'],
  restoreFile: ['go', 'refuse', 'refuse', 'go'],
  task: 'go',
  scheduledTask: 'wait',
  automaticUpdate: 'wait',
  rehearsal: 'wait',
  job: 'wait',
  revert: 'wait',
  switchMirror: 'wait',
  drain: 'wait',
  evict: 'wait',
  deployment: 'wait',
  upgrade: 'wait',
};

/** An operation on volumes ends in one entry, and so has no phase `starting`. */
const restore: Row = {
  stop: 'go',
  delete: 'go',
  failover: 'preempt',
  start: ['go', 'wait', 'wait', 'go'],
  restart: ['go', 'wait', 'wait', 'go'],
  edit: ['go', 'wait', 'wait', 'go'],
  editImage: ['go', 'wait', 'wait', 'go'],
  update: 'refuse',
  move: 'refuse',
  restore: 'refuse',
  restoreFile: 'refuse',
  task: 'refuse',
  scheduledTask: 'wait',
  automaticUpdate: 'wait',
  rehearsal: 'wait',
  job: ['go', 'wait', 'wait', 'go'],
  revert: 'go',
  switchMirror: 'wait',
  drain: 'wait',
  evict: 'go',
  deployment: 'wait',
  upgrade: 'wait',
};

/** A move has prepared its target for the services as they were, so any change of them ends it. */
const move: Row = {
  ...restore,
  stop: 'preempt',
  delete: 'preempt',
  start: 'preempt',
  restart: 'preempt',
  edit: 'preempt',
  editImage: 'preempt',
  restoreFile: ['go', 'refuse', 'refuse', 'go'],
};

const table: Readonly<Record<Hold['kind'], Row>> = { update, undo, move, restore, import: restore };

const columns: Readonly<Record<Phase, 0 | 1 | 2 | 3>> = {
  preparing: 0,
  stopping: 1,
  changing: 2,
  starting: 3,
};

/** Looks up the verdict for `action` in the current phase of `hold`. */
export function verdictUnder(hold: Pick<Hold, 'kind' | 'phase'> | undefined, action: Action): Verdict {
  if (hold === undefined) return 'go';
  const cell = table[hold.kind][action];
  return typeof cell === 'string' ? cell : cell[columns[hold.phase]];
}

export type Admission =
  | { readonly verdict: 'go' }
  | { readonly verdict: Exclude<Verdict, 'go'>; readonly hold: Hold };

/** The strictest verdict of the holds in `scope`. `own`: the id of the hold for which the action is done, which does not count. */
export function admit(action: Action, scope: HoldScope, own?: string): Admission {
  const holds = holdsOn(scope).filter(({ id }) => id !== own);
  for (const verdict of ['refuse', 'wait', 'preempt'] as const) {
    const hold = holds.find((one) => verdictUnder(one, action) === verdict);
    if (hold !== undefined) return { verdict, hold };
  }
  return { verdict: 'go' };
}

/** The hold that keeps `action` from happening now, if any. */
export function blockingHold(action: Action, scope: HoldScope, own?: string): Hold | undefined {
  const admission = admit(action, scope, own);
  return admission.verdict === 'wait' || admission.verdict === 'refuse' ? admission.hold : undefined;
}

/** Describes the result of `blockingHold` for a user, with a hint. */
export function obstacleInHolds(action: Action, scope: HoldScope, own?: string): string | undefined {
  const hold = blockingHold(action, scope, own);
  return hold && `${hold.title} has not ended: wait for it`;
}
