// The leader's calls to an agent that has git, and their results. The agent keeps nothing between calls.

import { z } from 'zod';
import { clusterFactsSchema, commitPlanSchema } from '../../model/commit-plan.ts';
import { commitIdSchema, commitSchema } from '../../model/commit.ts';
import { composeVariablesSchema } from '../../model/compose-variables.ts';
import { definingFilesSchema } from '../../model/defining-files.ts';
import { gitRemoteSchema, knownHostsSchema } from '../../model/git-remote.ts';
import { deliveredSecretSchema } from './assigned-schema.ts';
import { agentCall, type RequestOf, type ResultOf } from './declare.ts';

export const gitCallLimits = {
  branchesMax: 10_000,
  branchCharsMax: 255,
  messageCharsMax: 2_048,
  /** The agent ends a call after this time, which includes the wait for its turn. */
  timeoutMs: { 'git.list': 30_000, 'git.prepare': 15 * 60_000, 'git.report': 30_000 },
} as const;

const branchName = z.string().min(1).max(gitCallLimits.branchCharsMax);

const accessShape = {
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
  /** The files to deploy from. Empty: the agent detects them. */
  files: definingFilesSchema.optional(),
});

const commitStatusSchema = z.strictObject({
  commit: commitIdSchema,
  state: z.enum(['pending', 'success', 'failure']),
  /** Refines `failure` for a forge that has such a state. */
  isCancelled: z.literal(true).optional(),
  branch: z.string().optional(),
  /** A status replaces the earlier ones with its context, such as `orion/shop`. */
  context: z.string(),
  description: z.string(),
  targetUrl: z.string().optional(),
});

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

export const gitResultSchemas = {
  'git.list': listResultSchema,
  'git.prepare': prepareResultSchema,
  'git.report': reportResultSchema,
};

/** The agent's own timeout comes first, because its message says more. */
const graceMs = 10_000;

/** Lists the branches of a repository with their commits. */
export const listGitBranches = agentCall({
  request: 'git.list',
  response: 'git.listed',
  body: accessShape,
  result: { result: listResultSchema },
  timeoutMs: gitCallLimits.timeoutMs['git.list'] + graceMs,
});

/** Fetches a commit, plans its deployment, and uploads its archives. */
export const prepareGitCommit = agentCall({
  request: 'git.prepare',
  response: 'git.prepared',
  body: { ...accessShape, preparation: preparationSchema },
  result: { result: prepareResultSchema },
  timeoutMs: gitCallLimits.timeoutMs['git.prepare'] + graceMs,
});

/** Sets the status of a commit at its forge. */
export const reportGitStatus = agentCall({
  request: 'git.report',
  response: 'git.reported',
  body: { ...accessShape, status: commitStatusSchema },
  result: { result: reportResultSchema },
  timeoutMs: gitCallLimits.timeoutMs['git.report'] + graceMs,
});

export const gitCalls = [listGitBranches, prepareGitCommit, reportGitStatus] as const;

export type GitCall = RequestOf<(typeof gitCalls)[number]>;
export type GitResponse = ResultOf<(typeof gitCalls)[number]>;
export type Preparation = z.infer<typeof preparationSchema>;
export type CommitStatus = z.infer<typeof commitStatusSchema>;
export type GitFailure = z.infer<typeof failedSchema>;
export type ListResult = z.infer<typeof listResultSchema>;
export type PrepareResult = z.infer<typeof prepareResultSchema>;
export type ReportResult = z.infer<typeof reportResultSchema>;
