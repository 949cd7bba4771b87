// The body of `POST /api/deploy`, and the plan of a repository that can fill it.

import { z } from 'zod';
import { limits } from '../../lib/limits.ts';
import { commitPlanSchema, planLimits, storedValueSchema } from '../../model/commit-plan.ts';
import { commitSchema } from '../../model/commit.ts';

const bytesMax = { secret: limits.secretBytesMax, setting: limits.settingBytesMax };

const valueSchema = storedValueSchema
  .refine(
    ({ kind, data }) => new TextEncoder().encode(data).length <= bytesMax[kind],
    `a secret has at most ${bytesMax.secret} bytes, and a setting ${bytesMax.setting}`,
  )
  .refine(({ data }) => !/\p{Surrogate}/u.test(data), 'contains an unpaired surrogate')
  .refine(
    ({ name }) => !name.startsWith('orion-'),
    'names that begin with orion- are reserved for the cluster',
  )
  .refine(
    ({ kind, isGenerated }) => kind === 'setting' || !isGenerated,
    'generate a secret with spec.secrets',
  );

export const deployBodySchema = z.strictObject({
  manifests: z.string().describe('The manifests, as a text in YAML or JSON.'),
  values: z
    .array(valueSchema)
    .max(planLimits.valuesMax)
    .default([])
    .describe(
      'Secrets and settings for the owner of the first manifest. A setting with isGenerated replaces none.',
    ),
  isNew: z
    .boolean()
    .default(false)
    .describe('Refuses an owner that already has a service, a job or a repository.'),
});

export type DeployBody = z.input<typeof deployBodySchema>;

export const repositoryPlanSchema = commitPlanSchema
  .omit({ archives: true, files: true, unset: true })
  .extend({
    branch: z.string().describe('The branch that was read.'),
    commit: commitSchema.describe('Its newest commit.'),
  });

export type RepositoryPlan = z.infer<typeof repositoryPlanSchema>;
