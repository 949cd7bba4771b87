// The routes of an operator: they show queues, requeue dead letters and purge. These writes appear in the audit.

import type { FastifyReply } from 'fastify';
import { isOrionError, OrionError } from '../../lib/errors.ts';
import { type MessageRow, type MessageState, messageStates } from '../../model/jobs/queue-records.ts';
import { accepted, sendJson } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { count, queryOf } from '../../server/api/request.ts';
import { sendItems } from '../../server/api/resources/list-text.ts';
import { viewAs, viewFor } from '../../server/api/resources/reading.ts';
import { allowResponse } from '../../server/api/serving.ts';
import type { NamedRoute } from '../../server/api/spec/route.ts';
import { keylessOrigin } from '../../server/api/submit.ts';
import type { View } from '../../server/state/view.ts';
import { queueLimits } from './limits.ts';
import { guardQueue, messageView, noSuch, type QueueCall, readQueueName } from './requests.ts';
import { queueSpec } from './spec.ts';

const messagesIn = (
  { queues }: View,
  queue: string,
  states: readonly MessageState[],
): readonly MessageRow[] => states.flatMap((state) => queues.messages(queue, state));

export const operatorRoutes: readonly Handler[] = [
  handle(queueSpec.list, async ({ context, request, reply }) => {
    const { queues } = await viewFor(request, reply, context);
    return sendJson(reply, 200, {
      items: queues.names().map((name) => Object.assign({ name }, queues.counts(name))),
    });
  }),

  handle(queueSpec.count, async ({ context, request, reply, params }) => {
    const name = readQueueName({ request, params });
    const { queues } = await viewFor(request, reply, context);
    return sendJson(reply, 200, { name, ...queues.counts(name) });
  }),

  handleList(queueSpec.messages, ['hidden', 'ready', 'delayed']),
  handleList(queueSpec.dead, ['dead']),

  handle(
    queueSpec.purge,
    guardQueue((call) => changeAll(call, { kind: 'delete' })),
  ),
  handle(
    queueSpec.discardDead,
    guardQueue((call) => changeAll(call, { kind: 'discard' })),
  ),
  handle(
    queueSpec.requeue,
    guardQueue(async (call) => changeAll(call, { kind: 'requeue', only: (await call.readBody()).id })),
  ),
];

/** Writes several entries, so that a full queue does not hold up the peers. Messages that arrive meanwhile are left alone. */
async function changeAll(
  { context: { controlPlane, viewOf }, request, reply, params }: QueueCall,
  { kind, only }: { readonly kind: 'delete' | 'discard' | 'requeue'; readonly only?: string | undefined },
): Promise<FastifyReply> {
  queryOf(request, []);
  const queue = readQueueName({ request, params });
  await controlPlane.readBarrier();
  const all = messagesIn(viewOf(request.raw), queue, kind === 'delete' ? messageStates : ['dead'])
    .filter(({ id }) => only === undefined || id === only)
    .map(({ id }) => ({ id, kind, queue }));
  if (only !== undefined && all.length === 0) throw noSuch('dead letter', { queue, id: only });
  allowResponse(request, queueLimits.bulkMs);
  for (let done = 0; done < all.length; done += queueLimits.batchMessagesMax) {
    const steps = all.slice(done, done + queueLimits.batchMessagesMax);
    try {
      accepted((await controlPlane.propose({ kind: 'queue.batch', steps }, keylessOrigin(request))).result);
    } catch (error) {
      if (done === 0 || !isOrionError(error)) throw error;
      const message = `The request stopped after ${done} of ${all.length} messages: send it again for the rest.`;
      throw new OrionError('OUTCOME_UNKNOWN', message, { cause: error });
    }
  }
  return sendJson(reply, 200, { count: all.length });
}

function handleList(route: NamedRoute, states: readonly MessageState[]): Handler {
  return handle(route, async ({ context, request, reply, params }) => {
    const query = queryOf(request, ['consistency', 'limit', 'offset']);
    const queue = readQueueName({ request, params });
    const limit = count(query, 'limit', queueLimits.listedMax, queueLimits.listed, 1);
    const offset = count(query, 'offset', queueLimits.queueMax.messages, 0);
    const rows = messagesIn(await viewAs(query.consistency, reply, context), queue, states).slice(offset);
    const items = rows.slice(0, limit).map(messageView);
    return sendItems(reply, items, { rest: { remaining: rows.length - items.length }, turns: context.turns });
  });
}
