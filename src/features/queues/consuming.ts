// The routes of a consumer: it takes a message, and then deletes it, releases it or asks for more time.

import type { FastifyReply } from 'fastify';
import { isOrionError, OrionError } from '../../lib/errors.ts';
import { type MessageKey, type QueueStep, receiptOf } from '../../model/jobs/queue-records.ts';
import { sendJson } from '../../server/api/context.ts';
import { unknownHere } from '../../server/api/errors.ts';
import { type Call, type Handler, handleUnchecked } from '../../server/api/handle.ts';
import { count } from '../../server/api/request.ts';
import type { Batcher } from './batcher.ts';
import { queueLimits } from './limits.ts';
import type { LongPolls } from './long-polls.ts';
import { assertMayChange, messageView, noSuch, readQueueName } from './requests.ts';
import { queueSpec } from './spec.ts';

export const consumerRoutes = (batcher: Batcher, polls: LongPolls): readonly Handler[] => [
  handleUnchecked(queueSpec.take, async (call) => {
    assertMayChange(call);
    const { context, request, reply } = call;
    const query = call.readQuery();
    const queue = readQueueName(call);
    const waitMs = count(query, 'waitSeconds', queueLimits.waitSecondsMax, 0) * 1_000;
    const hideSeconds = count(query, 'hideSeconds', queueLimits.timerSecondsMax, queueLimits.hideSeconds, 1);
    // This GET changes the queue. So no cache may answer it, and neither HEAD nor an image on a foreign page takes a message.
    reply.header('cache-control', 'no-store');
    if (request.headers['sec-fetch-site']?.endsWith('-site') === true && request.headers.origin === undefined)
      throw unknownHere();
    if (request.method === 'HEAD' || reply.raw.destroyed) return reply.code(204).send();

    const ended = new AbortController();
    context.clients.openStream({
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
  }),

  handleUnchecked(queueSpec.deleteMessage, async (call) => {
    assertMayChange(call);
    return change(call, batcher, { kind: 'delete', ...readKey(call) });
  }),

  handleUnchecked(queueSpec.release, async (call) => {
    assertMayChange(call);
    const body = await call.readBody();
    const reason = body.reason.slice(0, queueLimits.reasonCharsMax);
    return change(call, batcher, { kind: 'release', ...readKey(call), ...body, reason });
  }),

  handleUnchecked(queueSpec.extend, async (call) => {
    assertMayChange(call);
    const body = await call.readBody();
    return change(call, batcher, { kind: 'extend', ...readKey(call), ...body });
  }),
];

async function change(
  { context, reply, view }: Call,
  batcher: Batcher,
  step: QueueStep & MessageKey,
): Promise<FastifyReply> {
  const exists = (): boolean => view.queues.get(step) !== undefined;
  if (!exists()) await context.controlPlane.readBarrier();
  if (!exists()) throw noSuch('message', step);
  const { outcome } = await batcher.submit(step);
  if (outcome === 'done' || step.kind === 'delete') return reply.code(204).send();
  throw new OrionError(
    'CONFLICT',
    'The delivery with this receipt has ended: another consumer may have the message.',
  );
}

function readKey(call: Call<typeof queueSpec.deleteMessage.path>): MessageKey {
  call.readQuery();
  return { queue: readQueueName(call), id: call.params.id };
}
