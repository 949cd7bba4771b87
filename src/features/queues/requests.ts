// Parts that the routes of queues share: their guard, the name in the path, and messages as clients see them.

import { assert } from '../../lib/assert.ts';
import { OrionError } from '../../lib/errors.ts';
import type { MessageKey, MessageRow } from '../../model/jobs/queue-records.ts';
import { namePattern, nameRule } from '../../model/names.ts';
import { renderReason } from '../../model/refusals/reason.ts';
import { restrictedRoleOf } from '../../server/api/callers.ts';
import type { Call } from '../../server/api/handle.ts';
import { invalid } from '../../server/api/request.ts';
import { Privileges } from '../../server/state/privileged.ts';
import type { Message } from './schema.ts';

export type QueueCall = Call<'/api/queues/{name}'>;

/** Comes first in each route that changes a queue. A batch has the steps of many callers, so apply cannot check their roles. */
export function assertMayChange({ context, request, params }: QueueCall): void {
  const protection =
    restrictedRoleOf(request.raw) && Privileges.in(context.unredactedView).protectionOfQueue(params.name);
  if (protection !== undefined) throw new OrionError('FORBIDDEN', renderReason(protection));
}

/** Throws INVALID, or MALFORMED for a write with a precondition: messages have no versions. */
export function readQueueName({ request: { method }, params, readPreconditions }: QueueCall): string {
  if (method === 'POST' || method === 'DELETE') readPreconditions();
  if (!namePattern.test(params.name)) throw invalid([{ path: 'name', message: nameRule }]);
  return params.name;
}

export function messageView(row: MessageRow): Message {
  const { id, json, priority, status, attempts, retries, createdAt, reason } = row;
  assert(status.state !== 'deleted', 'the view shows no tombstones');
  const data: unknown = JSON.parse(json);
  return {
    id,
    data,
    priority,
    state: status.state,
    attempts,
    retries,
    createdAt,
    ...(reason !== undefined && { reason }),
  };
}

export const noSuch = (what: 'message' | 'dead letter', { queue, id }: MessageKey): OrionError =>
  new OrionError('NOT_FOUND', `The queue "${queue}" has no ${what} "${id}".`);
