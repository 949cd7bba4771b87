// The record of a user's write, and the response to a retry.
// N1. The same operation with a different request is refused, and nothing is written for it.
// N2. A retry gets the first response: the same status, and the object as that write left it, while the
//     window of changes reaches back that far. After that it gets the current object, under its own version;
//     if that is gone, the response says so, and that the write was applied. A response is not a row, so
//     peers of different versions may respond differently.
// N3. A key whose earliest possible use predates the retained operations is refused, because there is no way
//     to know whether it was used.
// N4. The record of a refusal has its reason, and no text. One from before level 4 has only the text.

import { unreachable } from '../../../lib/assert.ts';
import type { ErrorCode } from '../../../lib/errors.ts';
import type { ApplyResult, CommandBody, CommandResult, EntryResult, Origin } from '../../../model/command.ts';
import type { OrionObject } from '../../../model/objects.ts';
import type { OperationRow } from '../../../model/records.ts';
import { renderReason, toStoredReason } from '../../../model/refusals/reason.ts';
import { errorMeanings } from '../../../protocol/api/error-meanings.ts';
import { stateLimits } from '../limits.ts';
import type { Operations } from '../operations.ts';
import { timestamp } from '../timestamp.ts';

/** Finds an object as it was at `index`, or its current version if that is no longer known. */
type Find = (kind: OrionObject['kind'], name: string, index: number) => OrionObject | undefined;

/** A refusal that is only a response: no command runs for it, and no row records it. */
const refusal = (code: ErrorCode, message: string): CommandResult => ({
  kind: 'refused',
  code,
  message,
  issues: [],
});

/** The result for `origin` without running its command; undefined if the command must run. */
export function replyWithoutRun(operations: Operations, origin: Origin, find: Find): EntryResult | undefined {
  const row = operations.get(origin.operation);
  if (row === undefined) {
    const { since } = origin;
    if (since === undefined || since >= operations.start) return undefined;
    const message = `This key was created at version ${since}, and operations before version ${operations.start + 1} have expired.`;
    return refusal('IDEMPOTENCY_EXPIRED', message); // N3
  }
  if (row.bodyDigest !== origin.bodyDigest) {
    const message = `This key was used for another request (${row.method} ${row.path}, version ${row.index}).`;
    return refusal('IDEMPOTENCY_MISMATCH', message); // N1
  }
  return { kind: 'repeated', index: row.index, result: rebuildResult(row, find) };
}

/** Rebuilds the first result for a retry (N2). */
function rebuildResult(row: OperationRow, find: Find): CommandResult {
  const { code, status, object, changes = [], index } = row;
  if (code !== 'OK') return refusal(code, row.message ?? renderReason(row.reason));
  if (object !== undefined) {
    const found = find(object.kind, object.name, index);
    if (found?.metadata.uid !== object.uid) {
      return refusal(
        'NOT_FOUND',
        `The request was applied as version ${index}, but its object has been deleted since.`,
      );
    }
    return { kind: 'object', created: status === 201, object: found };
  }
  switch (status) {
    case 202:
      return { kind: 'applied', changes };
    case 204:
      return { kind: 'deleted' };
    default:
      return { kind: 'done' };
  }
}

/** A membership change and its requester. Membership lives only in the log; the request is recorded here. */
export interface MembersChanged {
  readonly kind: 'members';
  readonly origin: Origin;
  readonly outcome: Pick<OperationRow, 'code' | 'status' | 'members'>;
}

/**
 * Records the outcome of the write of `origin`, once. `time`: that of its entry, in milliseconds since 1970.
 */
export function remember(
  operations: Operations,
  origin: Origin,
  entry: { readonly index: number; readonly time: number },
  outcome: Outcome,
): void {
  if (operations.get(origin.operation) !== undefined) return;
  operations.push(operationRow(origin, entry, outcome));
}

function operationRow(
  origin: Origin,
  entry: { readonly index: number; readonly time: number },
  outcome: Outcome,
): OperationRow {
  const { operation, actor, method, path, from, agent, bodyDigest, clientMs } = origin;
  const { code, status, message, reason, object, changes, members, leader } = outcome;
  const row: { -readonly [Key in keyof OperationRow]: OperationRow[Key] } = {
    actor,
    agent,
    code,
    from,
    id: operation,
    index: entry.index,
    kind: 'Operation',
    method,
    path,
    status,
    time: timestamp(entry.time),
  };
  // A spread in the middle of the literal would cost more than the rest of this function.
  if (object !== undefined) row.object = object;
  if (bodyDigest !== undefined) row.bodyDigest = bodyDigest;
  if (changes !== undefined) row.changes = changes;
  if (clientMs !== undefined) row.clientMs = clientMs;
  if (leader !== undefined) row.leader = leader;
  if (members !== undefined) row.members = members;
  if (message !== undefined) row.message = message;
  if (reason !== undefined) row.reason = reason;
  return row;
}

type Outcome = Pick<
  OperationRow,
  'code' | 'status' | 'message' | 'reason' | 'object' | 'changes' | 'members' | 'leader'
>;

export function outcomeOf(command: CommandBody, result: ApplyResult): Outcome {
  if (command.kind === 'leadership.moved') {
    return { code: 'OK', status: 200, leader: { after: command.after, before: command.before } };
  }
  switch (result.kind) {
    case 'object': {
      const { kind, metadata } = result.object;
      const { name, resourceVersion, uid } = metadata;
      return { code: 'OK', status: result.created ? 201 : 200, object: { kind, name, resourceVersion, uid } };
    }
    case 'applied':
      return { code: 'OK', status: 202, changes: result.changes.slice(0, stateLimits.operationChangesMax) };
    case 'deleted':
      return { code: 'OK', status: 204 };
    case 'done':
      return { code: 'OK', status: 200 };
    case 'refused': {
      const { code } = result;
      const { status } = errorMeanings[code];
      const charsMax = stateLimits.operationMessageCharsMax;
      const reason = toStoredReason(result.reason, charsMax);
      return { code, status, ...(reason && { reason }) };
    }
    default:
      return unreachable(result);
  }
}
