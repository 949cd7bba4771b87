// The routes of a consumer: it takes a message, and then deletes it, releases it or asks for more time.

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { isOrionError, OrionError } from '../../lib/errors.ts';
import { parseFields } from '../../model/documents/parse-fields.ts';
import { type MessageKey, type QueueStep, receiptOf } from '../../model/jobs/queue-records.ts';
import { type ApiContext, sendJson } from '../../server/api/context.ts';
import { unknownHere } from '../../server/api/errors.ts';
import { bodyTextOf, count, queryOf } from '../../server/api/request.ts';
import type { Batcher } from './batcher.ts';
import { queueLimits } from './limits.ts';
import type { LongPolls } from './long-polls.ts';
import { messageView, noSuch, type OfQueue, queueOf } from './requests.ts';
import { extendBodySchema, releaseBodySchema } from './schema.ts';

type OfMessage = { Params: { name: string; id: string } };

export function takeRoute(app: FastifyInstance, { clients }: ApiContext, polls: LongPolls): void {
  app.get<OfQueue>('/api/queues/:name/next', async (request, reply) => {
    const query = queryOf(request, ['waitSeconds', 'hideSeconds']);
    const queue = queueOf(request);
    const waitMs = count(query, 'waitSeconds', queueLimits.waitSecondsMax, 0) * 1_000;
    const hideSeconds = count(query, 'hideSeconds', queueLimits.timerSecondsMax, queueLimits.hideSeconds, 1);
    // This GET changes the queue. So no cache may answer it, and neither HEAD nor an image on a foreign page takes a message.
    reply.header('cache-control', 'no-store');
    if (request.headers['sec-fetch-site']?.endsWith('-site') === true && request.headers.origin === undefined)
      throw unknownHere();
    if (request.method === 'HEAD' || reply.raw.destroyed) return reply.code(204).send();

    const ended = new AbortController();
    clients.openStream({
      socket: request.raw.socket,
      response: reply.raw,
      onStop: (error) => ended.abort(error),
    });
    reply.raw.once('close', () => ended.abort('closed'));
    const row = await polls.next({ queue, hideSeconds, waitMs, signal: ended.signal });
    if (row !== undefined)
      return sendJson(reply, 200, { ...messageView(row), receipt: receiptOf(row), hideSeconds });
    if (isOrionError(ended.signal.reason)) throw ended.signal.reason;
    return reply.code(204).send();
  });
}

export function deliveryRoutes(
  app: FastifyInstance,
  { bodies, controlPlane, viewOf }: ApiContext,
  batcher: Batcher,
): void {
  const change = async (reply: FastifyReply, step: QueueStep & MessageKey): Promise<FastifyReply> => {
    const exists = (): boolean => viewOf(reply.request.raw).queues.get(step) !== undefined;
    if (!exists()) await controlPlane.readBarrier();
    if (!exists()) throw noSuch('message', step);
    const { outcome } = await batcher.submit(step);
    if (outcome === 'done' || step.kind === 'delete') return reply.code(204).send();
    throw new OrionError(
      'CONFLICT',
      'The delivery with this receipt has ended: another consumer may have the message.',
    );
  };

  app.delete<OfMessage>('/api/queues/:name/messages/:id', async (request, reply) =>
    change(reply, { kind: 'delete', ...keyOf(request) }),
  );

  app.post<OfMessage>('/api/queues/:name/messages/:id/release', async (request, reply) => {
    const names = { required: ['receipt'], optional: ['delaySeconds', 'reason'] };
    const body = parseFields(releaseBodySchema, await bodies.fields(bodyTextOf(request), names));
    const reason = body.reason.slice(0, queueLimits.reasonCharsMax);
    return change(reply, { kind: 'release', ...keyOf(request), ...body, reason });
  });

  app.post<OfMessage>('/api/queues/:name/messages/:id/extend', async (request, reply) => {
    const names = { required: ['receipt'], optional: ['hideSeconds'] };
    const body = parseFields(extendBodySchema, await bodies.fields(bodyTextOf(request), names));
    return change(reply, { kind: 'extend', ...keyOf(request), ...body });
  });
}

function keyOf(request: FastifyRequest<OfMessage>): MessageKey {
  queryOf(request, []);
  return { queue: queueOf(request), id: request.params.id };
}
