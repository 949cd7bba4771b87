// The commands of queues, and the bodies of their HTTP requests and responses.

import { z } from 'zod';
import { commandSet, type FeatureModel } from '../../model/feature.ts';
import { messageStates, type QueueStep } from '../../model/jobs/queue-records.ts';
import type { Fenced } from '../../model/preconditions.ts';
import { queueLimits } from './limits.ts';

const { priorityMax, retriesMax, timerSecondsMax, messageBytesMax } = queueLimits;

const integer = (min: number, max: number): z.ZodInt => {
  const rule = `must be a whole number from ${min} to ${max}`;
  return z.int(rule).min(min, rule).max(max, rule);
};

const depthMax = 64;

/** Whether a consumer would get `value` back as it was sent: parsing rounds large integers. */
function isPortable(value: unknown, depth: number): boolean {
  if (typeof value === 'number') return Math.abs(value) <= Number.MAX_SAFE_INTEGER;
  if (typeof value !== 'object' || value === null) return true;
  return depth < depthMax && Object.values(value).every((member) => isPortable(member, depth + 1));
}

const data = z
  .unknown()
  .describe(`a string or any other JSON value; at most ${messageBytesMax} bytes as JSON`);
const receipt = z.string().min(1).max(64).describe('identifies one delivery of the message');
const delaySeconds = integer(0, timerSecondsMax).default(0).describe('time until the message becomes ready');

const pushBodySchema = z.strictObject({
  data: data
    .nonoptional('it is required')
    .refine(
      (value) => isPortable(value, 0),
      `has a number above 2^53 or more than ${depthMax} levels of nesting: send it as a string`,
    ),
  priority: integer(-priorityMax, priorityMax).default(0).describe('higher priorities are delivered first'),
  retries: integer(0, retriesMax)
    .default(queueLimits.retries)
    .describe('deliveries after the first one, before the message becomes a dead letter'),
  delaySeconds,
});

const pushBatchBodySchema = z.strictObject({
  messages: z.array(pushBodySchema).min(1).max(queueLimits.batchMessagesMax),
});

const releaseBodySchema = z.strictObject({
  receipt,
  delaySeconds,
  reason: z
    .string()
    .default('the consumer released it')
    .describe(`why the delivery failed; the first ${queueLimits.reasonCharsMax} characters are kept`),
});

const extendBodySchema = z.strictObject({
  receipt,
  hideSeconds: integer(1, timerSecondsMax).default(queueLimits.hideSeconds).describe('counted from now'),
});

const requeueBodySchema = z.strictObject({
  id: z.string().optional().describe('one dead letter; absent: all of them'),
});

const messageSchema = z.strictObject({
  id: z.string(),
  data,
  priority: z.int(),
  state: z.enum(messageStates),
  attempts: z.int().describe('deliveries so far'),
  retries: z.int(),
  createdAt: z.string().describe('RFC 3339'),
  reason: z.string().exactOptional().describe('why the last delivery failed'),
});

const queueSchema = z.strictObject({
  name: z.string(),
  ready: z.int().describe('messages that wait for a consumer'),
  hidden: z.int().describe('messages that a consumer is working on'),
  delayed: z.int().describe('messages that become ready later'),
  dead: z.int().describe('messages without retries left'),
});

/** By their names in the OpenAPI document. */
const queueResponses = {
  Queue: queueSchema,
  QueueList: z.strictObject({ items: z.array(queueSchema) }),
  Delivery: messageSchema.extend({ receipt, hideSeconds: z.int() }),
  MessageList: z.strictObject({
    items: z.array(messageSchema).describe('in the order of delivery'),
    remaining: z.int().describe('messages after these'),
  }),
  Pushed: z.strictObject({ id: z.string() }),
  PushedBatch: z.strictObject({ ids: z.array(z.string()) }),
  MessageCount: z.strictObject({ count: z.int() }),
};

const queueBodies = {
  PushBody: pushBodySchema,
  PushBatchBody: pushBatchBodySchema,
  ReleaseBody: releaseBodySchema,
  ExtendBody: extendBodySchema,
  RequeueBody: requeueBodySchema,
};

export type PushBody = z.input<typeof pushBodySchema>;
export type ParsedPush = z.output<typeof pushBodySchema>;
export type Message = z.infer<typeof messageSchema>;
export type MessageList = z.infer<typeof queueResponses.MessageList>;
export type Delivery = z.infer<typeof queueResponses.Delivery>;
export type Queue = z.infer<typeof queueSchema>;

export type QueueCommand =
  /** Changes messages of queues, for many clients at once. */
  | { readonly kind: 'queue.batch'; readonly steps: readonly QueueStep[] }
  /** Starts runs for the first messages of a job's queues. Refused when it has no message, or no capacity. */
  | (Fenced & { readonly kind: 'job.consume'; readonly job: string });

export const queueModel = {
  commands: commandSet<QueueCommand>({ 'queue.batch': true, 'job.consume': true }),
  bodies: queueBodies,
  responses: queueResponses,
} satisfies FeatureModel;
