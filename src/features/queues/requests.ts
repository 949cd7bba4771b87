// Parts that the routes of queues share: the name in the path, and messages as clients see them.

import type { FastifyRequest } from 'fastify';
import { assert } from '../../lib/assert.ts';
import { OrionError } from '../../lib/errors.ts';
import type { MessageKey, MessageRow } from '../../model/jobs/queue-records.ts';
import { namePattern, nameRule } from '../../model/names.ts';
import { invalid, preconditionsOf } from '../../server/api/request.ts';
import type { Message } from './schema.ts';

export type OfQueue = { Params: { name: string } };

/** Throws INVALID, or MALFORMED for a write with a precondition: messages have no versions. */
export function queueOf(request: FastifyRequest<OfQueue>): string {
  const { method, params } = request;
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
