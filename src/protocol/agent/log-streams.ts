// The messages that stream logs from an agent to the leader, and those that remove the logs of runs.

import { z } from 'zod';
import { nameSchema } from '../../model/name-schema.ts';
import { agentReport } from './declare.ts';
import { logSelectionSchema } from './log-selection.ts';

export const logChunkReport = agentReport({
  type: 'logs.chunk',
  body: {
    streamId: z.int(),
    lines: z.array(
      z.strictObject({
        index: z.int(),
        time: z.iso.datetime(),
        line: z.string(),
        /** Only to a `level2` side: the line is the agent's own and says that so many were skipped here. */
        skipped: z.int().min(1).optional(),
      }),
    ),
    /** Sent once on a following stream with `select`, after all existing lines. */
    current: z.literal(true).optional(),
    /** The stream is over: everything asked for was sent, or `error` says why not. */
    end: z.boolean(),
    error: z.string().optional(),
  },
});

export const logOrders = [
  z.strictObject({
    type: z.literal('logs.open'),
    streamId: z.int(),
    assignmentId: z.string(),
    /** Only to agents with `level2`: the assignment is an attempt of this task, and may have ended. */
    task: z.int().min(0).optional(),
    /** Lines from the end to begin with. */
    tail: z.int().min(0),
    follow: z.boolean(),
    /** Lines that may be sent before the next credit. */
    credit: z.int().min(1),
    select: logSelectionSchema.optional(),
    /** Only to agents with `level4`: a note replaces a log that may contain secrets. */
    withoutSecrets: z.literal(true).optional(),
  }),
  /** To agents with `level2`: what earlier runs and replaced replicas of a service wrote on this node; handled like `logs.open`. */
  z.strictObject({
    type: z.literal('logs.previous'),
    streamId: z.int(),
    service: z.string(),
    /** Only this one; absent: all. */
    replica: z.int().min(0).optional(),
    /** Lines from the end of each log. */
    tail: z.int().min(0),
    credit: z.int().min(1),
    select: logSelectionSchema.optional(),
    withoutSecrets: z.literal(true).optional(),
  }),
  /** To agents with `level2`: the access log of a service on this node; handled like `logs.open`. */
  z.strictObject({
    type: z.literal('logs.access'),
    streamId: z.int(),
    service: nameSchema,
    tail: z.int().min(0),
    follow: z.boolean(),
    credit: z.int().min(1),
    select: logSelectionSchema.optional(),
  }),
  z.strictObject({ type: z.literal('logs.credit'), streamId: z.int(), credit: z.int().min(1) }),
  z.strictObject({ type: z.literal('logs.close'), streamId: z.int() }),
  /** To agents with `level2`, after each complete set: the only attempts whose logs stay. */
  z.strictObject({ type: z.literal('logs.keep'), assignmentIds: z.array(z.string()) }),
  /** To the same: attempts whose runs are gone. */
  z.strictObject({ type: z.literal('logs.remove'), assignmentIds: z.array(z.string()) }),
] as const;
