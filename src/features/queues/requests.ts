// Parts that the routes of queues share: their guard, the name in the path, and messages as clients see them.

import type { FastifyReply } from 'fastify';
import { assert } from '../../lib/assert.ts';
import { OrionError } from '../../lib/errors.ts';
import type { MessageKey, MessageRow } from '../../model/jobs/queue-records.ts';
import { namePattern, nameRule } from '../../model/names.ts';
import { renderReason } from '../../model/refusals/reason.ts';
import { restrictedRoleOf } from '../../server/api/callers.ts';
import type { Call } from '../../server/api/handle.ts';
import { invalid, preconditionsOf } from '../../server/api/request.ts';
import { Privileges } from '../../server/state/privileged.ts';
import type { Message } from './schema.ts';

export type QueueCall = Call<'/api/queues/{name}'>;

/** Guards a handler that changes a queue. A batch has the steps of many callers, so apply cannot check their roles. */
export function guardQueue<Own extends QueueCall>(
  serve: (call: Own) => Promise<FastifyReply>,
): (call: Own) => Promise<FastifyReply> {
  return (call) => {
    const { context, request, params } = call;
    const protection =
      restrictedRoleOf(request.raw) && Privileges.in(context.unredactedView).protectionOfQueue(params.name);
    if (protection !== undefined) throw new OrionError('FORBIDDEN', renderReason(protection));
    return serve(call);
  };
}

/** Throws INVALID, or MALFORMED for a write with a precondition: messages have no versions. */
export function readQueueName({ request, params }: Pick<QueueCall, 'request' | 'params'>): string {
  const { method } = request;
  if (method === 'POST' || method === 'DELETE') preconditionsOf(request, { match: false, create: false });
  if (!namePattern.test(params.name)) throw invalid([{ path: 'name', message: nameRule }]);
  return params.name;
}

export function messageView({
  id,
  json,
  priority,
  status,
  attempts,
  retries,
  createdAt,
  reason,
}: MessageRow): Message {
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
