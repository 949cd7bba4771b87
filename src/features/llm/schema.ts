// The state of language models: the named files of nodes, such as weights, and the kind ModelUsage. That is what one key has used
// of one model. It is separate from the token, which only admins may read.

import { z } from 'zod';
import { commandSet, type FeatureModel } from '../../model/feature.ts';
import { objectHead } from '../../model/metadata.ts';
import type { Fenced } from '../../model/preconditions.ts';
import { modelNameSchema } from '../../model/services/model-schema.ts';
import { modelUsageLimits } from './limits.ts';

const countsSchema = z.strictObject({
  requests: z.int().min(0).describe('Requests that were admitted.'),
  limited: z.int().min(0).describe('Requests that a limit of the key refused.'),
  inputTokens: z.int().min(0).describe('Tokens in prompts.'),
  outputTokens: z.int().min(0).describe('Generated tokens.'),
});

const specSchema = z.strictObject({
  key: z
    .string()
    .max(63)
    .describe('The name of the token. `(public)`: a route without keys. `(api)`: through the API.'),
  model: modelNameSchema.describe('The name of the model.'),
});

const reportIdSchema = z.strictObject({
  reporter: z.hex().max(32).describe('Identifies a proxy process.'),
  sequence: z.int().min(1).describe('Numbers its reports.'),
});

export const usageReportSchema = reportIdSchema.extend({
  entries: z
    .array(specSchema.extend({ day: z.iso.date(), counts: countsSchema }))
    .max(modelUsageLimits.entriesMax),
});

const modelUsageSchema = z.strictObject({
  ...objectHead('ModelUsage', '`name` follows from the key and the model.'),
  spec: specSchema.describe('The key and the model.'),
  status: z
    .strictObject({
      day: z.string().describe('The UTC date of the last report.'),
      daily: countsSchema.describe('On that day.'),
      total: countsSchema.describe('Since the object was created.'),
      reports: z.array(reportIdSchema).describe('The last report of each proxy, so that none counts twice.'),
    })
    .describe('The usage.'),
});

export type UsageCounts = z.infer<typeof countsSchema>;
export type UsageReport = z.infer<typeof usageReportSchema>;
export type UsageEntry = UsageReport['entries'][number];
export type ModelUsage = z.infer<typeof modelUsageSchema>;

export type LlmCommand =
  | (Fenced & { readonly kind: 'model.usage'; readonly report: UsageReport })
  /** Records the digests of the named files that a node has, in sorted order. */
  | (Fenced & { readonly kind: 'node.files'; readonly node: string; readonly files: readonly string[] });

export const llmModel = {
  commands: commandSet<LlmCommand>({ 'model.usage': true, 'node.files': true }),
  objects: { ModelUsage: modelUsageSchema },
} satisfies FeatureModel;
