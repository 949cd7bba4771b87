// The leader's request for the last output of a service with its secrets masked, and the agent's response.

import { z } from 'zod';
import { assistantLimits } from '../../features/assistant/limits.ts';

/** To agents with `level3`. */
export const maskLogsSchema = z.strictObject({
  type: z.literal('logs.mask'),
  requestId: z.int(),
  /** Or `job/NAME`. */
  service: z.string(),
  /** Of each replica. 0: only the last report. */
  lines: z.int().min(0).max(assistantLimits.logLinesMax),
  /** Only to agents with `level4`: leave out the logs of replicas with secrets, since masking cannot find a transformed one. */
  withoutSecrets: z.literal(true).optional(),
});

const maskedLogSchema = z.strictObject({
  index: z.int(),
  revision: z.int(),
  /** Present if `text` is not from a log, but the last status report that quoted output. */
  reportedAt: z.string().optional(),
  text: z.string(),
});

export const maskedLogsSchema = z.strictObject({
  type: z.literal('logs.masked'),
  requestId: z.int(),
  logs: z.array(maskedLogSchema).max(assistantLimits.logReplicasPerNodeMax + 1),
});

export type MaskedLog = z.infer<typeof maskedLogSchema>;
export type MaskedLogRequest = Pick<z.infer<typeof maskLogsSchema>, 'service' | 'lines' | 'withoutSecrets'>;
