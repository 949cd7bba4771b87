// The messages that stream logs from an agent to the leader, and those that remove the logs of runs.

import { z } from 'zod';
import { nameSchema } from '../../model/name-schema.ts';
import { agentMessage } from './declare.ts';
import { logSelectionSchema } from './log-selection.ts';

export const logChunkReport = agentMessage({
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
  agentMessage({
    type: 'logs.open',
    body: {
      streamId: z.int(),
      assignmentId: z.string(),
      /** The assignment is an attempt of this task, and may have ended. */
      task: z.int().min(0).optional(),
      /** Lines from the end to begin with. */
      tail: z.int().min(0),
      follow: z.boolean(),
      /** Lines that may be sent before the next credit. */
      credit: z.int().min(1),
      select: logSelectionSchema.optional(),
      /** A note replaces a log that may contain secrets. */
      withoutSecrets: z.literal(true).optional(),
    },
  }),
  /** Asks for what earlier runs and replaced replicas of a service wrote on this node. It is handled like `logs.open`. */
  agentMessage({
    type: 'logs.previous',
    body: {
      streamId: z.int(),
      service: z.string(),
      /** Only this one; absent: all. */
      replica: z.int().min(0).optional(),
      /** Lines from the end of each log. */
      tail: z.int().min(0),
      credit: z.int().min(1),
      select: logSelectionSchema.optional(),
      withoutSecrets: z.literal(true).optional(),
    },
  }),
  /** Asks for the access log of a service on this node. It is handled like `logs.open`. */
  agentMessage({
    type: 'logs.access',
    body: {
      streamId: z.int(),
      service: nameSchema,
      tail: z.int().min(0),
      follow: z.boolean(),
      credit: z.int().min(1),
      select: logSelectionSchema.optional(),
    },
  }),
  agentMessage({ type: 'logs.credit', body: { streamId: z.int(), credit: z.int().min(1) } }),
  agentMessage({ type: 'logs.close', body: { streamId: z.int() } }),
  /** It follows each complete set, and lists the only attempts whose logs stay. */
  agentMessage({ type: 'logs.keep', body: { assignmentIds: z.array(z.string()) } }),
  /** The runs of these attempts are gone. */
  agentMessage({ type: 'logs.remove', body: { assignmentIds: z.array(z.string()) } }),
] as const;
