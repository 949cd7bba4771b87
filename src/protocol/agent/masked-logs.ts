// The leader's request for the last output of a service with its secrets masked, and the agent's response.

import { z } from 'zod';
import { assistantLimits } from '../../features/assistant/limits.ts';
import { agentCall, type BodyOf } from './declare.ts';

const maskedLogSchema = z.strictObject({
  index: z.int(),
  revision: z.int(),
  /** Present if `text` is not from a log, but the last status report that quoted output. */
  reportedAt: z.string().optional(),
  text: z.string(),
});

export const maskLogs = agentCall({
  request: 'logs.mask',
  response: 'logs.masked',
  body: {
    /** The name of a service, or `job/NAME`. */
    service: z.string(),
    /** The number of lines of each replica. 0 asks only for the last report. */
    lines: z.int().min(0).max(assistantLimits.logLinesMax),
    /** Leave out the logs of replicas with secrets, since masking cannot find a transformed one. */
    withoutSecrets: z.literal(true).optional(),
  },
  result: { logs: z.array(maskedLogSchema).max(assistantLimits.logReplicasPerNodeMax + 1) },
  timeoutMs: assistantLimits.logMs,
});

export type MaskedLog = z.infer<typeof maskedLogSchema>;
export type MaskedLogRequest = BodyOf<typeof maskLogs>;
