// What people ask of a node over HTTP: `POST /api/nodes/NAME/drain` and `/labels`.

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
    .describe('After which the replicas that are left are stopped. Absent: as before, or never.'),
});

export const labelsBodySchema = z.strictObject({
  labels: z
    .record(labelsSchema.keyType, labelsSchema.valueType.nullable())
    .refine((labels) => Object.keys(labels).length > 0, 'name at least one label')
    .describe('Labels to set, and with null those to remove.'),
});
