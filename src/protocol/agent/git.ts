// The leader's calls to an agent that has git (capability `level3`), and their results. The agent keeps nothing between calls.

import { z } from 'zod';
import { clusterFactsSchema, commitPlanSchema } from '../../model/commit-plan.ts';
import { commitIdSchema, commitSchema } from '../../model/commit.ts';
import { composeVariablesSchema } from '../../model/compose-variables.ts';
import { gitRemoteSchema, knownHostsSchema } from '../../model/git-remote.ts';
import { deliveredSecretSchema } from './assigned-schema.ts';

export const gitCallLimits = {
  branchesMax: 10_000,
  branchCharsMax: 255,
  messageCharsMax: 2_048,
  /** The agent ends a call after this time, which includes the wait for its turn. */
  timeoutMs: { 'git.list': 30_000, 'git.prepare': 15 * 60_000, 'git.report': 30_000 },
} as const;

const branchName = z.string().min(1).max(gitCallLimits.branchCharsMax);

const callShape = {
  requestId: z.int(),
  remote: gitRemoteSchema,
  /** The secret `remote.credentials`, sealed to the agent. */
  secret: deliveredSecretSchema.optional(),
};

const preparationSchema = z.strictObject({
  commit: commitIdSchema,
  /** The directory to deploy, relative to the root of the repository. */
  path: z.string(),
  app: z.string(),
  cluster: clusterFactsSchema,
  variables: composeVariablesSchema.optional(),
});

const commitStatusSchema = z.strictObject({
  commit: commitIdSchema,
  state: z.enum(['pending', 'success', 'failure']),
  /** A status replaces the earlier ones with its context, such as `orion/shop`. */
  context: z.string(),
  description: z.string(),
  targetUrl: z.string().optional(),
});

export const gitCallSchemas = [
  z.strictObject({ type: z.literal('git.list'), ...callShape }),
  z.strictObject({ type: z.literal('git.prepare'), ...callShape, preparation: preparationSchema }),
  z.strictObject({ type: z.literal('git.report'), ...callShape, status: commitStatusSchema }),
] as const;

const message = z.string().max(gitCallLimits.messageCharsMax);

/** The call may succeed later, or on another node. */
const failedSchema = z.strictObject({ kind: z.literal('failed'), message });

const listResultSchema = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('listed'),
    branches: z
      .array(z.strictObject({ name: branchName, commit: commitIdSchema }))
      .max(gitCallLimits.branchesMax),
    defaultBranch: branchName.optional(),
    /** The key of an SSH server, if the call had no `knownHosts`. Later calls must pass it. */
    knownHosts: knownHostsSchema.optional(),
  }),
  failedSchema,
]);

const prepareResultSchema = z.discriminatedUnion('kind', [
  /** The cluster has the archives. `plan` is untrusted: code of the repository may have written it. */
  z.strictObject({ kind: z.literal('prepared'), commit: commitSchema, plan: commitPlanSchema }),
  /** The commit itself cannot be deployed. */
  z.strictObject({ kind: z.literal('rejected'), commit: commitSchema.optional(), message }),
  failedSchema,
]);

const reportResultSchema = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('reported') }),
  /** There is no token, or no known forge. */
  z.strictObject({ kind: z.literal('skipped') }),
  failedSchema,
]);

export const gitResponseSchemas = [
  z.strictObject({ type: z.literal('git.listed'), requestId: z.int(), result: listResultSchema }),
  z.strictObject({ type: z.literal('git.prepared'), requestId: z.int(), result: prepareResultSchema }),
  z.strictObject({ type: z.literal('git.reported'), requestId: z.int(), result: reportResultSchema }),
] as const;

export type GitCall = z.infer<(typeof gitCallSchemas)[number]>;
export type GitResponse = z.infer<(typeof gitResponseSchemas)[number]>;
export type Preparation = z.infer<typeof preparationSchema>;
export type CommitStatus = z.infer<typeof commitStatusSchema>;
export type GitFailure = z.infer<typeof failedSchema>;
export type ListResult = z.infer<typeof listResultSchema>;
export type PrepareResult = z.infer<typeof prepareResultSchema>;
export type ReportResult = z.infer<typeof reportResultSchema>;
