// The routes of an operator: they show queues, requeue dead letters and purge. These writes appear in the audit.

import type { FastifyReply } from 'fastify';
import { isOrionError, OrionError } from '../../lib/errors.ts';
import { type MessageRow, type MessageState, messageStates } from '../../model/jobs/queue-records.ts';
import { accepted, sendJson } from '../../server/api/context.ts';
import { handle, type Handler, handleUnchecked } from '../../server/api/handle.ts';
import { count } from '../../server/api/request.ts';
import { sendItems } from '../../server/api/resources/list-text.ts';
import type { NamedRoute } from '../../server/api/spec/route.ts';
import { keylessOrigin } from '../../server/api/submit.ts';
import type { View } from '../../server/state/view.ts';
import { queueLimits } from './limits.ts';
import { assertMayChange, messageView, noSuch, type QueueCall, readQueueName } from './requests.ts';
import { queueSpec } from './spec.ts';

const messagesIn = (
  { queues }: View,
  queue: string,
  states: readonly MessageState[],
): readonly MessageRow[] => states.flatMap((state) => queues.messages(queue, state));

export const operatorRoutes: readonly Handler[] = [
  handle(queueSpec.list, async ({ reply, readView }) => {
    const { queues } = await readView();
    return sendJson(reply, 200, {
      items: queues.names().map((name) => Object.assign({ name }, queues.counts(name))),
    });
  }),

  handleUnchecked(queueSpec.count, async (call) => {
    const name = readQueueName(call);
    const { queues } = await call.readView();
    return sendJson(call.reply, 200, { name, ...queues.counts(name) });
  }),

  handleList(queueSpec.messages, ['hidden', 'ready', 'delayed']),
  handleList(queueSpec.dead, ['dead']),

  handleUnchecked(queueSpec.purge, async (call) => {
    assertMayChange(call);
    return changeAll(call, { kind: 'delete' });
  }),

  handleUnchecked(queueSpec.discardDead, async (call) => {
    assertMayChange(call);
    return changeAll(call, { kind: 'discard' });
  }),

  handleUnchecked(queueSpec.requeue, async (call) => {
    assertMayChange(call);
    return changeAll(call, { kind: 'requeue', only: (await call.readBody()).id });
  }),
];

/** Writes several entries, so that a full queue does not hold up the peers. Messages that arrive meanwhile are left alone. */
async function changeAll(
  call: QueueCall,
  { kind, only }: { readonly kind: 'delete' | 'discard' | 'requeue'; readonly only?: string | undefined },
): Promise<FastifyReply> {
  const { controlPlane } = call.context;
  call.readQuery();
  const queue = readQueueName(call);
  await controlPlane.readBarrier();
  const all = messagesIn(call.view, queue, kind === 'delete' ? messageStates : ['dead'])
    .filter(({ id }) => only === undefined || id === only)
    .map(({ id }) => ({ id, kind, queue }));
  if (only !== undefined && all.length === 0) throw noSuch('dead letter', { queue, id: only });
  for (let done = 0; done < all.length; done += queueLimits.batchMessagesMax) {
    const steps = all.slice(done, done + queueLimits.batchMessagesMax);
    try {
      accepted(
        (await controlPlane.propose({ kind: 'queue.batch', steps }, keylessOrigin(call.request))).result,
      );
    } catch (error) {
      if (done === 0 || !isOrionError(error)) throw error;
      const message = `The request stopped after ${done} of ${all.length} messages: send it again for the rest.`;
      throw new OrionError('OUTCOME_UNKNOWN', message, { cause: error });
    }
  }
  return sendJson(call.reply, 200, { count: all.length });
}

function handleList(route: NamedRoute, states: readonly MessageState[]): Handler {
  return handle(route, async (call) => {
    const query = call.readQuery();
    const queue = readQueueName(call);
    const limit = count(query, 'limit', queueLimits.listedMax, queueLimits.listed, 1);
    const offset = count(query, 'offset', queueLimits.queueMax.messages, 0);
    const rows = messagesIn(await call.readView(), queue, states).slice(offset);
    const items = rows.slice(0, limit).map(messageView);
    return sendItems(call, items, { remaining: rows.length - items.length });
  });
}
