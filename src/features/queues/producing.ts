// The routes that push messages. The id of a message follows from the request's Idempotency-Key, if it has one: a repeated
// request then adds nothing (src/features/queues/apply.ts, M4).

import type { FastifyInstance, FastifyRequest } from 'fastify';
import { OrionError } from '../../lib/errors.ts';
import { hash128 } from '../../lib/hash.ts';
import { parseFields } from '../../model/documents/parse-fields.ts';
import type { StepOutcome } from '../../model/jobs/queue-records.ts';
import { type ApiContext, sendJson } from '../../server/api/context.ts';
import { bodyTextOf, queryOf } from '../../server/api/request.ts';
import { originOf } from '../../server/api/submit.ts';
import type { Batcher } from './batcher.ts';
import { queueLimits } from './limits.ts';
import { type OfQueue, queueOf } from './requests.ts';
import { type ParsedPush, pushBatchBodySchema, pushBodySchema } from './schema.ts';

export function producerRoutes(app: FastifyInstance, { bodies }: ApiContext, batcher: Batcher): void {
  const push = async (request: FastifyRequest<OfQueue>, pushed: readonly ParsedPush[]): Promise<string[]> => {
    queryOf(request, []);
    const queue = queueOf(request);
    const { operation } = originOf(request);
    const messages = pushed.map(({ data, priority, retries, delaySeconds }, at) => {
      const json = jsonOf(data, pushed.length === 1 ? 'The message' : `messages[${at}]`);
      return { id: hash128(`${operation}/${at}`).slice(0, idChars), json, priority, retries, delaySeconds };
    });
    const { outcome } = await batcher.submit({ kind: 'push', queue, messages });
    if (outcome !== 'done') throw refusalOf(outcome, queue);
    return messages.map(({ id }) => id);
  };

  app.post<OfQueue>('/api/queues/:name/messages', async (request, reply) => {
    const names = { required: ['data'], optional: Object.keys(pushBodySchema.shape) };
    const body = parseFields(pushBodySchema, await bodies.fields(bodyTextOf(request), names));
    const [id] = await push(request, [body]);
    return sendJson(reply, 201, { id });
  });

  app.post<OfQueue>('/api/queues/:name/batch', async (request, reply) => {
    const fields = await bodies.fields(bodyTextOf(request), { required: ['messages'], optional: [] });
    return sendJson(reply, 201, {
      ids: await push(request, parseFields(pushBatchBodySchema, fields).messages),
    });
  });
}

const idChars = 20;

/** Throws TOO_LARGE. */
function jsonOf(data: unknown, subject: string): string {
  const json = JSON.stringify(data);
  const bytes = Buffer.byteLength(json);
  if (bytes <= queueLimits.messageBytesMax) return json;
  throw new OrionError(
    'TOO_LARGE',
    `${subject} has ${bytes} bytes, and the limit is ${queueLimits.messageBytesMax}: store the data elsewhere and push a reference.`,
  );
}

const size = ({ messages, bytes }: { messages: number; bytes: number }): string =>
  `${messages} messages or ${bytes / 2 ** 20} MiB, dead letters included`;

function refusalOf(outcome: StepOutcome, queue: string): OrionError {
  if (outcome === 'mismatch') {
    return new OrionError('IDEMPOTENCY_MISMATCH', 'This key was used for a message with other data.');
  }
  const { queueMax, totalMax, queuesMax } = queueLimits;
  const problem =
    outcome === 'queueFull'
      ? `The queue "${queue}" is full (${size(queueMax)})`
      : `The queues of the cluster are full (${queuesMax} queues, ${size(totalMax)})`;
  return new OrionError('CONFLICT', `${problem}: add consumers, or run \`orion queue purge\`.`);
}
