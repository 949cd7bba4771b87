// The bodies of `POST /api/nodes/NAME/drain` and `/labels`.

import { z } from 'zod';
import { labelsSchema } from '../../model/metadata.ts';

/** 30 days. */
const deadlineSecondsMax = 2_592_000;

export const drainBodySchema = z.strictObject({
  deadlineSeconds: z
    .int()
    .min(0)
    .max(deadlineSecondsMax)
    .optional()
    .describe('Time after which the remaining replicas are stopped. Absent: the previous deadline, or none.'),
  force: z.boolean().optional().describe('Drains the node even if the quorum needs its machine.'),
});

export const labelsBodySchema = z.strictObject({
  labels: z
    .record(labelsSchema.keyType, labelsSchema.valueType.nullable())
    .refine((labels) => Object.keys(labels).length > 0, 'name at least one label')
    .describe('Labels to set; null removes a label.'),
});
