// The routes that push messages. The id of a message follows from the request's Idempotency-Key, if it has one: a repeated
// request then adds nothing (src/features/queues/apply.ts, M4).

import { OrionError } from '../../lib/errors.ts';
import { hash128 } from '../../lib/hash.ts';
import type { StepOutcome } from '../../model/jobs/queue-records.ts';
import { sendJson } from '../../server/api/context.ts';
import { type Handler, handleUnchecked } from '../../server/api/handle.ts';
import { originOf } from '../../server/api/submit.ts';
import type { Batcher } from './batcher.ts';
import { queueLimits } from './limits.ts';
import { assertMayChange, type QueueCall, readQueueName } from './requests.ts';
import type { ParsedPush } from './schema.ts';
import { queueSpec } from './spec.ts';

export const producerRoutes = (batcher: Batcher): readonly Handler[] => [
  handleUnchecked(queueSpec.push, async (call) => {
    assertMayChange(call);
    const [id] = await push(call, batcher, [await call.readBody()]);
    return sendJson(call.reply, 201, { id });
  }),

  handleUnchecked(queueSpec.pushBatch, async (call) => {
    assertMayChange(call);
    const { messages } = await call.readBody();
    return sendJson(call.reply, 201, { ids: await push(call, batcher, messages) });
  }),
];

async function push(call: QueueCall, batcher: Batcher, pushed: readonly ParsedPush[]): Promise<string[]> {
  call.readQuery();
  const queue = readQueueName(call);
  const { operation } = originOf(call.request);
  const messages = pushed.map(({ data, priority, retries, delaySeconds }, at) => {
    const json = jsonOf(data, pushed.length === 1 ? 'The message' : `messages[${at}]`);
    return { id: hash128(`${operation}/${at}`).slice(0, idChars), json, priority, retries, delaySeconds };
  });
  const { outcome } = await batcher.submit({ kind: 'push', queue, messages });
  if (outcome !== 'done') throw refusalOf(outcome, queue);
  return messages.map(({ id }) => id);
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
