// The routes of an operator: they show queues, requeue dead letters and purge. These writes appear in the audit.

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { isOrionError, OrionError } from '../../lib/errors.ts';
import { parseFields } from '../../model/documents/parse-fields.ts';
import { type MessageRow, type MessageState, messageStates } from '../../model/jobs/queue-records.ts';
import { accepted, type ApiContext, sendJson } from '../../server/api/context.ts';
import { count, optionalBodyOf, queryOf } from '../../server/api/request.ts';
import { sendItems } from '../../server/api/resources/list-text.ts';
import { viewAs, viewFor } from '../../server/api/resources/reading.ts';
import { allowResponse } from '../../server/api/serving.ts';
import { keylessOrigin } from '../../server/api/submit.ts';
import type { View } from '../../server/state/view.ts';
import { queueLimits } from './limits.ts';
import { messageView, noSuch, type OfQueue, queueOf } from './requests.ts';
import { requeueBodySchema } from './schema.ts';

const messagesIn = (
  { queues }: View,
  queue: string,
  states: readonly MessageState[],
): readonly MessageRow[] => states.flatMap((state) => queues.messages(queue, state));

export function inspectionRoutes(app: FastifyInstance, context: ApiContext): void {
  const { turns } = context;
  app.get('/api/queues', async (request, reply) => {
    const { queues } = await viewFor(request, reply, context);
    return sendJson(reply, 200, {
      items: queues.names().map((name) => Object.assign({ name }, queues.counts(name))),
    });
  });

  app.get<OfQueue>('/api/queues/:name', async (request, reply) => {
    const name = queueOf(request);
    const { queues } = await viewFor(request, reply, context);
    return sendJson(reply, 200, { name, ...queues.counts(name) });
  });

  const lists = { messages: ['hidden', 'ready', 'delayed'], dead: ['dead'] } as const;
  for (const [path, states] of Object.entries(lists)) {
    app.get<OfQueue>(`/api/queues/:name/${path}`, async (request, reply) => {
      const query = queryOf(request, ['consistency', 'limit', 'offset']);
      const queue = queueOf(request);
      const limit = count(query, 'limit', queueLimits.listedMax, queueLimits.listed, 1);
      const offset = count(query, 'offset', queueLimits.queueMax.messages, 0);
      const rows = messagesIn(await viewAs(query.consistency, reply, context), queue, states).slice(offset);
      const items = rows.slice(0, limit).map(messageView);
      return sendItems(reply, items, { rest: { remaining: rows.length - items.length }, turns });
    });
  }
}

export function bulkRoutes(app: FastifyInstance, { controlPlane, viewOf, bodies }: ApiContext): void {
  /** In several entries, so that a full queue does not hold up the peers. Messages that arrive meanwhile are left alone. */
  const changeAll = async (
    request: FastifyRequest<OfQueue>,
    reply: FastifyReply,
    { kind, only }: { readonly kind: 'delete' | 'discard' | 'requeue'; readonly only?: string | undefined },
  ): Promise<FastifyReply> => {
    queryOf(request, []);
    const queue = queueOf(request);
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
  };

  app.delete<OfQueue>('/api/queues/:name', (request, reply) => changeAll(request, reply, { kind: 'delete' }));
  app.delete<OfQueue>('/api/queues/:name/dead', (request, reply) =>
    changeAll(request, reply, { kind: 'discard' }),
  );
  app.post<OfQueue>('/api/queues/:name/requeue', async (request, reply) => {
    const fields = await bodies.fields(optionalBodyOf(request), { required: [], optional: ['id'] });
    return changeAll(request, reply, { kind: 'requeue', only: parseFields(requeueBodySchema, fields).id });
  });
}
