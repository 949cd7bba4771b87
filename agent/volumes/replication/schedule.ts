// Plans the pushes of a group: `planCopy` says which volumes go to which holders, and `nextCopyDueMs` when.
// Pure, so that the simulators share it with owning.ts.
//
// E1. During a move, the target alone gets copies, and gets all files. So each one shortens the last, and
//     none undoes another.
// E2. Pauses and checks take at most 2 % of the time, also those of a copy that fails.
// E3. An empty copy is replaced as soon as there is data, so that a new service does not fail over to
//     nothing.

import { backoffMs } from '../../../src/lib/backoff.ts';
import { isOrionError } from '../../../src/lib/errors.ts';
import type { GroupOrder } from '../../../src/protocol/agent/volume-orders.ts';

/** The time between copies is at least this multiple of their pauses and checks (E2). */
const intervalPerCost = 50;
const retryBaseMs = 1_000;
/** An empty copy is renewed this soon, so that a new service does not fail over to nothing (E3). */
const emptyMs = 5_000;
/** Failures may pass within this time, as when the agent of a holder restarts. */
const passingMs = 30_000;

export interface Plan {
  readonly volumes: readonly Pick<GroupOrder['volumes'][number], 'name' | 'uid' | 'epoch' | 'exclude'>[];
  readonly holders: GroupOrder['holders'];
}

export const activeMove = ({ volumes }: GroupOrder): GroupOrder['volumes'][number]['operation'] =>
  volumes.find(({ operation }) => operation?.kind === 'move')?.operation;

/** Chooses the volumes and holders of a copy. During a move, the target alone gets all files (E1). */
export function planCopy(group: GroupOrder, to = activeMove(group)?.to): Plan {
  const volumes = group.volumes
    .filter(({ isCopied, operation }) => (to === undefined ? isCopied : operation?.isSwap !== true))
    .map(({ name, uid, epoch, exclude }) => ({ name, uid, epoch, exclude: to === undefined ? exclude : [] }));
  return { volumes, holders: group.holders.filter(({ node }) => node === (to ?? node)) };
}

/** For a shutdown, which ends a move. But once that has its last copy, it may be committed, and the target must keep all files. */
export function planShutdownCopy(group: GroupOrder): Plan {
  if (activeMove(group)?.step === 'finishing') return planCopy(group);
  return planCopy({ ...group, volumes: group.volumes.map(({ operation: _operation, ...volume }) => volume) });
}

/** False while there is nothing to send or no holder to take it, and while the last copy of a move has priority. */
export function isCopiedRegularly(group: GroupOrder): boolean {
  const { volumes, holders } = planCopy(group);
  const isStopped = (activeMove(group)?.step ?? 'preparing') !== 'preparing';
  return volumes.length > 0 && holders.some(({ port }) => port !== undefined) && !isStopped;
}

export interface Attempt {
  readonly beganMs: number;
  readonly endedMs: number;
  /** See {@link copyCostMs}. */
  readonly costMs: number;
  /** The number of copies in a row, up to this one, that a holder did not take. */
  readonly failures: number;
  readonly isEmpty: boolean;
  /** The holders that it was meant for. */
  readonly tried: readonly string[];
}

/** Whether copies have stopped until a user acts. No holder has taken one for `failingMs`, and the last has failed with `error`. */
export const haveCopiesStopped = (error: unknown, failingMs: number): boolean =>
  isOrionError(error, 'TOO_LARGE', 'FORBIDDEN') || failingMs >= passingMs;

/** The cost of a push for E2. The CPU time of a check counts more, because it varies, and the rest of a push takes some, too. */
export const copyCostMs = (pausedMs: number, checkCpuMs: number): number =>
  Math.max(pausedMs, 1.5 * checkCpuMs);

/** When the next regular copy should begin (E2, E3). A holder that the last attempt has left out gets its copy at once. */
export function nextCopyDueMs(group: GroupOrder, last: Attempt | undefined): number {
  if (last === undefined) return 0;
  const { beganMs, endedMs, costMs, failures, isEmpty, tried } = last;
  const everyMs = Math.min(group.everySeconds * 1_000, isEmpty ? emptyMs : Infinity);
  const isLeftOut = planCopy(group).holders.some(
    ({ node, port }) => port !== undefined && !tried.includes(node),
  );
  const wantedMs =
    failures > 0
      ? endedMs + backoffMs(failures - 1, 1, { baseMs: retryBaseMs, maxMs: everyMs })
      : beganMs + everyMs;
  return Math.max(isLeftOut ? 0 : wantedMs, beganMs + costMs * intervalPerCost);
}
