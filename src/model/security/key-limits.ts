// The limits of a token with the role `model`. Proxies enforce them (src/proxy/llm/keys/).

import { z } from 'zod';
import { modelNameSchema } from '../services/model-schema.ts';

const modelsMax = 16;
/** A proxy remembers the time of each request in the last minute. */
const requestsPerMinuteMax = 100_000;

export const keyLimitsSchema = z.strictObject({
  models: z
    .array(modelNameSchema)
    .min(1)
    .max(modelsMax)
    .optional()
    .describe('Role `model`: the models that it may request. Absent: all.'),
  requestsPerMinute: z
    .int()
    .min(1)
    .max(requestsPerMinuteMax)
    .optional()
    .describe('Role `model`: requests in any 60 seconds, at each node. Absent: no limit.'),
  tokensPerDay: z
    .int()
    .min(1)
    .optional()
    .describe('Role `model`: input and output tokens per UTC day, in the whole cluster. Absent: no limit.'),
});

export type KeyLimits = z.infer<typeof keyLimitsSchema>;
