// The routes of queues. The role readonly sees the number of messages, but not their data.

import {
  consistency,
  countParameter,
  fresh,
  idempotencyKey,
  jsonResponse,
  nothing,
  type Spec,
  unavailable,
  writing,
} from '../../server/api/spec/route.ts';
import { queueLimits } from './limits.ts';

const queue = '/api/queues/{name}';
const common = { tag: 'queues', access: 'developer', linked: true } as const;
const read = { ...common, method: 'get', query: [consistency], errors: ['INVALID', ...unavailable] } as const;
const writeErrors = ['INVALID', 'CONFLICT', ...writing] as const;

const push = {
  ...common,
  method: 'post',
  headers: [
    {
      ...idempotencyKey,
      description: `a repeated request adds nothing while its message is in the queue, or among the last ${queueLimits.tombstonesMax} deleted ones`,
    },
  ],
  errors: [...writeErrors, 'IDEMPOTENCY_MISMATCH'],
} as const;

const list = {
  ...read,
  query: [
    consistency,
    countParameter(
      'limit',
      `maximum number of messages; default: ${queueLimits.listed}`,
      queueLimits.listedMax,
      1,
    ),
    countParameter('offset', 'number of messages to skip', queueLimits.queueMax.messages),
  ],
  responses: { 200: fresh(jsonResponse('MessageList', 'the messages')) },
};

const change = {
  ...common,
  responses: { 204: nothing('done') },
  errors: [...writeErrors, 'NOT_FOUND'],
} as const;
const bulk = { ...change, responses: { 200: jsonResponse('MessageCount', 'the number of messages') } };

export const queueSpec = {
  list: {
    ...read,
    path: '/api/queues',
    access: 'readonly',
    summary: 'List the queues that have messages',
    responses: { 200: fresh(jsonResponse('QueueList', 'sorted by name')) },
    errors: unavailable,
  },
  count: {
    ...read,
    path: queue,
    access: 'readonly',
    summary: 'Count the messages of a queue',
    responses: { 200: fresh(jsonResponse('Queue', 'zeros for a queue that was never used')) },
  },
  push: {
    ...push,
    path: `${queue}/messages`,
    summary: 'Push a message',
    description: 'Returns 409 if the queue is full.',
    body: { schema: 'PushBody', required: true },
    responses: { 201: jsonResponse('Pushed', 'a majority of the peers has stored the message') },
  },
  pushBatch: {
    ...push,
    path: `${queue}/batch`,
    summary: 'Push several messages, all or none',
    body: { schema: 'PushBatchBody', required: true },
    responses: { 201: jsonResponse('PushedBatch', 'their ids, in the same order') },
  },
  take: {
    ...common,
    method: 'get',
    path: `${queue}/next`,
    summary: 'Take the next message',
    description: 'The message is delivered again unless the consumer deletes it within `hideSeconds`.',
    query: [
      countParameter('waitSeconds', 'how long to wait for a message; default: 0', queueLimits.waitSecondsMax),
      countParameter(
        'hideSeconds',
        `the visibility timeout; default: ${queueLimits.hideSeconds}`,
        queueLimits.timerSecondsMax,
        1,
      ),
    ],
    responses: {
      200: jsonResponse('Delivery', 'the oldest ready message of the highest priority'),
      204: nothing('no message is ready'),
    },
    errors: writeErrors,
  },
  deleteMessage: {
    ...change,
    method: 'delete',
    path: `${queue}/messages/{id}`,
    summary: 'Delete a message that is done',
  },
  release: {
    ...change,
    method: 'post',
    path: `${queue}/messages/{id}/release`,
    summary: 'Return a message after a failure',
    body: { schema: 'ReleaseBody', required: true },
  },
  extend: {
    ...change,
    method: 'post',
    path: `${queue}/messages/{id}/extend`,
    summary: 'Restart the visibility timeout of a message',
    body: { schema: 'ExtendBody', required: true },
  },
  messages: {
    ...list,
    path: `${queue}/messages`,
    summary: 'List hidden, ready and delayed messages without taking them',
  },
  dead: { ...list, path: `${queue}/dead`, summary: 'List dead letters' },
  requeue: {
    ...bulk,
    method: 'post',
    path: `${queue}/requeue`,
    summary: 'Make dead letters ready again, with all their retries',
    body: { schema: 'RequeueBody', required: false },
  },
  discardDead: { ...bulk, method: 'delete', path: `${queue}/dead`, summary: 'Delete all dead letters' },
  purge: { ...bulk, method: 'delete', path: queue, summary: 'Delete all messages, dead letters included' },
} as const satisfies Spec;
