// The schema of `placement` of a service, stored and in manifests. Apart from placement.ts, which loads without zod.

import { z } from 'zod';
import { isOrionError } from '../../lib/errors.ts';
import { describedAs } from '../manifest/values.ts';
import { nameSchema } from '../name-schema.ts';
import { labelKeyPattern, parseLabelSelector } from './label-selector.ts';

export const placementSchema = z.strictObject({
  labels: z
    .record(z.string(), z.string())
    .describe('A node must carry each of these labels with this value.'),
  strategy: z
    .enum(['spread', 'binpack', 'roundRobin'])
    .describe(
      'spread: nodes with few replicas of the service first; binpack: full nodes first; roundRobin: in turn.',
    ),
  where: z
    .string()
    .optional()
    .describe(
      'A node must match this label selector, such as `disk in (ssd, nvme), !slow`: all terms must hold. Terms: `a`, `!a`, `a=b`, `a!=b`, `a in (b,c)`, `a notin (b,c)`.',
    ),
  spreadBy: z
    .string()
    .optional()
    .describe(
      'A node label, such as `zone`: replicas are spread over its values first, then over nodes by `strategy`.',
    ),
  plugin: nameSchema
    .optional()
    .describe(
      'A scheduling plugin of cluster.toml. The node with its highest score is chosen; `strategy` breaks ties.',
    ),
  apart: z.boolean().optional().describe('Never two replicas of the service on one node.'),
  gpus: z.int().min(1).max(64).optional().describe('GPUs reserved for each replica. Absent: none.'),
  rebalance: z
    .boolean()
    .optional()
    .describe('Whether replicas that share a node are spread again when a node returns. Absent: true.'),
});

export type Placement = z.infer<typeof placementSchema>;

/** The fields of a manifest that it checks more strictly than the stored form. */
export const manifestPlacementShape = {
  where: placementSchema.shape.where.superRefine((text, context) => {
    const message = text === undefined ? undefined : problemOf(text);
    if (message !== undefined) context.addIssue({ code: 'custom', message });
  }),
  spreadBy: placementSchema.shape.spreadBy.refine(
    (label) => label === undefined || labelKeyPattern.test(label),
    { message: 'the key of one label, as zone' },
  ),
  plugin: placementSchema.shape.plugin,
  apart: placementSchema.shape.apart,
  rebalance: placementSchema.shape.rebalance,
  gpus: describedAs(placementSchema.shape.gpus, z.int().min(0).max(64).optional()),
};

function problemOf(text: string): string | undefined {
  try {
    parseLabelSelector(text, 'label selector');
    return undefined;
  } catch (error) {
    if (isOrionError(error, 'MALFORMED')) return error.message;
    throw error;
  }
}
