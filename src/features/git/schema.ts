// The kind Repository: a git repository whose commits the cluster deploys.
//
// G1. One entry applies a commit and records it. So a new leader neither repeats a commit, nor retries one that failed.
// G2. Polls stay out of the log. The leader adds their result to reads, as `status.poll`.
// G3. A deployment changes only objects of its owner, whatever its manifests say.
// G4. An admin's grant covers one source. It ends with any change of the spec, except of the interval and the previews.
// G5. The entry that ends a deployment also queues its commit status, which stays until the forge has it.
// G6. Each commit is deployed from the same files as the one before, until the user names others.
// G7. A commit that would empty a value or replace a mount fails. Consent covers the losses that were shown, for one deployment.
//     It needs the repository's role, and ends with a change of the source or of that role.

import { z } from 'zod';
import { limits } from '../../lib/limits.ts';
import { commitIdSchema, commitSchema } from '../../model/commit.ts';
import { composeVariablesSchema } from '../../model/compose-variables.ts';
import { definingFilesSchema } from '../../model/defining-files.ts';
import { commandSet, type FeatureModel } from '../../model/feature.ts';
import { gitRemoteSchema } from '../../model/git-remote.ts';
import { objectHead, timestampSchema } from '../../model/metadata.ts';
import type { Fenced, Preconditions } from '../../model/preconditions.ts';
import { toNoun } from '../../model/refusals/template.ts';
import { gitLimits } from './limits.ts';

const previewsSchema = z.strictObject({
  branches: z
    .string()
    .regex(
      /^[^\s\p{C}?[{]{1,255}$/u,
      'must be a pattern of branch names, such as feature/*; only * is special',
    )
    .describe('A glob of the branches that get a preview.'),
  max: z
    .int()
    .min(1)
    .max(gitLimits.previewsMax)
    .default(gitLimits.previewsDefault)
    .describe('The most previews at a time.'),
  expireSeconds: z
    .int()
    .min(1)
    .default(gitLimits.previewSecondsDefault)
    .describe('A preview is removed after this long without a new commit.'),
});

const isInside = (path: string): boolean => /^(?!\/)\P{C}+$/u.test(path) && !path.split('/').includes('..');

export const repositoryBodySchema = gitRemoteSchema.extend({
  branch: z
    .string()
    .regex(/^[^\s\p{C}~^:?*[\\]{1,255}$/u, 'must be the name of a branch')
    .optional()
    .describe('The branch to deploy. Default: the default branch of the repository.'),
  path: z
    .string()
    .max(1_024)
    .refine(isInside, 'must be a relative path inside the repository')
    .optional()
    .describe('The directory to deploy. Default: the root.'),
  files: definingFilesSchema
    .min(1)
    .refine((files) => files.every(isInside), 'must be relative paths inside the directory to deploy')
    .optional()
    .describe(
      'The files to deploy from, relative to `path`. Default: those of the last deployment, else they are detected.',
    ),
  variables: composeVariablesSchema
    .optional()
    .describe('Variables for the Compose file of the followed branch. Values can contain ${secrets.NAME}.'),
  everySeconds: z
    .int()
    .min(gitLimits.everySecondsMin)
    .max(gitLimits.everySecondsMax)
    .default(gitLimits.everySecondsDefault)
    .describe('The time between polls.'),
  prune: z.boolean().default(false).describe('Deletes the services and jobs that a commit no longer lists.'),
  previews: previewsSchema.optional().describe('Deploys other branches as previews.'),
  role: z
    .enum(['developer', 'admin'])
    .optional()
    .describe(
      'Only an admin can grant admin. Default: developer, unless only the interval or the previews change.',
    ),
});

const putBodySchema = repositoryBodySchema.extend({
  allowHttp: z
    .boolean()
    .optional()
    .describe(
      'Agrees that the token goes unencrypted to a new http:// server. It is not stored. Default: false.',
    ),
});

const planBodySchema = putBodySchema
  .pick({
    allowHttp: true,
    url: true,
    credentials: true,
    knownHosts: true,
    ca: true,
    branch: true,
    path: true,
    variables: true,
    role: true,
  })
  .extend({
    token: z
      .string()
      .min(1)
      .max(limits.secretBytesMax)
      .optional()
      .describe('A token or private SSH key for this request only, instead of credentials.'),
  });

const deploymentSchema = z.strictObject({
  branch: z.string().describe('The branch that has the commit.'),
  owner: z.string().describe('The owner of its objects.'),
  preview: z.literal(true).optional().describe('Absent for the followed branch.'),
  commit: commitSchema.describe('The last commit that was tried.'),
  state: z.enum(['deploying', 'deployed', 'failed', 'expired']).describe('Only a preview expires.'),
  startedAt: timestampSchema.describe('When the commit was applied or refused.'),
  message: z.string().optional().describe('Why it failed.'),
  notes: z.array(z.string()).optional().describe('What was changed or left out of its configuration.'),
  files: definingFilesSchema
    .optional()
    .describe('The files of the last commit that was applied. Empty: the next commit decides.'),
  losses: z
    .array(z.string())
    .optional()
    .describe('What the commit would take from the running app. It needs consent.'),
  accepted: z
    .array(z.string())
    .optional()
    .describe('The losses that a user has accepted for the next deployment.'),
  rollouts: z
    .record(z.string(), z.int())
    .optional()
    .describe('While it is deploying: the revision that it waits for, by service.'),
  retry: z.literal(true).optional().describe('The next poll deploys the branch, even without a new commit.'),
});

const reportSchema = z.strictObject({
  owner: z.string().describe('The owner of the deployment.'),
  commit: commitIdSchema.describe('The id of the commit.'),
  branch: z.string().optional().describe('The branch of the deployment.'),
  result: z.enum(['deployed', 'failed', 'superseded']).describe('How its deployment ended.'),
});

const pollSchema = z.strictObject({
  at: timestampSchema.describe('When it ended.'),
  error: z.string().optional().describe('Why it could not read the followed branch.'),
  warnings: z.array(z.string()).describe('Problems with previews and commit statuses.'),
});

const repositorySchema = z.strictObject({
  ...objectHead('Repository', '`name` is also the owner of what the followed branch deploys.'),
  spec: repositoryBodySchema
    .extend({
      role: z
        .enum(['developer', 'admin'])
        .describe('The role of the followed branch. Previews have developer.'),
      paused: z.boolean().describe('A paused repository is not polled.'),
      byDeveloper: z
        .literal(true)
        .optional()
        .describe('A developer chose the server that gets its credentials, so it gets no reserved secret.'),
    })
    .describe('What to deploy.'),
  status: z
    .strictObject({
      deployments: z.array(deploymentSchema).describe('The followed branch, then its previews.'),
      unreported: z.array(reportSchema).describe('Commit statuses that the forge does not have yet.'),
      knownHosts: z.string().optional().describe('The key of the SSH server at the first connection.'),
      poll: pollSchema
        .optional()
        .describe(
          'The last poll. Absent in watches, and until a poll ends after a sync, a change or an election.',
        ),
    })
    .describe('What is deployed.'),
});

export type Repository = z.infer<typeof repositorySchema>;
export type RepositoryBody = z.input<typeof putBodySchema>;
export type PlanBody = z.infer<typeof planBodySchema>;
export type Deployment = z.infer<typeof deploymentSchema>;
export type Report = z.infer<typeof reportSchema>;
export type Poll = z.infer<typeof pollSchema>;

/** Apply refuses the command if the spec of the repository has changed. */
export interface PlannedFor extends Fenced {
  readonly name: string;
  readonly uid: string;
  readonly generation: number;
}

export type Target = Pick<Deployment, 'branch' | 'owner' | 'preview' | 'commit'>;

type Named = { readonly name: string } & Preconditions;

/** `deployment.start` is in src/model/command.ts, next to the manifests that it contains. */
export type GitCommand =
  | (Named & { readonly kind: 'repository.put'; readonly spec: z.infer<typeof repositoryBodySchema> })
  | (Named & { readonly kind: 'repository.pause'; readonly paused: boolean })
  /** Lets the next poll try the failed commits again. */
  | (Named & { readonly kind: 'repository.retry' })
  /** Tries the commit with these losses again, and lets it cause them. */
  | (Named & { readonly kind: 'repository.accept'; readonly id: string })
  | (Named & { readonly kind: 'repository.delete' })
  | (PlannedFor & { readonly kind: 'repository.trust'; readonly knownHosts: string })
  | (PlannedFor & { readonly kind: 'repository.reported'; readonly report: Report })
  /** Records a commit that cannot be applied. */
  | (PlannedFor & {
      readonly kind: 'deployment.reject';
      readonly target: Target;
      readonly message: string;
      readonly losses?: readonly string[];
    })
  /** Records the result of each deployment whose rollouts have ended. */
  | (PlannedFor & { readonly kind: 'deployment.finish' })
  /** Deletes the objects of a preview. An expired one stays listed, so that only a new commit brings it back. */
  | (PlannedFor & { readonly kind: 'preview.remove'; readonly owner: string; readonly expired: boolean });

export const gitModel = {
  commands: commandSet<GitCommand>({
    'repository.put': true,
    'repository.pause': true,
    'repository.retry': true,
    'repository.accept': true,
    'repository.delete': true,
    'repository.trust': true,
    'repository.reported': true,
    'deployment.reject': true,
    'deployment.finish': true,
    'preview.remove': true,
  }),
  objects: { Repository: repositorySchema },
  bodies: { RepositoryBody: putBodySchema, RepositoryPlanBody: planBodySchema },
  refusals: {
    'too-many-repositories': (max: number) => `A cluster follows at most ${max} repositories.`,
    'owner-of-preview': (name: string, preview: string) =>
      `"${name}" is the owner of the preview ${preview}: choose another name.`,
    'credentials-missing': () =>
      'The credentials name no secret: create one with `orion secret set NAME -f FILE`.',
    'admin-repository': () => 'Only an admin can grant the role admin to a repository.',
    'consent-needs-admin': (name: string) =>
      `The repository "${name}" has the role admin, so only an admin can accept its losses.`,
    'preview-name-taken': (name: string) => `Another app has the name "${name}": rename the branch.`,
    'preview-conflict': (kind: string, name: string) =>
      `The ${toNoun(kind)} "${name}" has a ${kind === 'Route' ? 'host' : 'name'} that the preview needs: rename the branch.`,
    'volume-without-owner': (name: string, owner: string) =>
      `The volume "${name}" has no owner: apply a manifest named "${owner}" that lists it, with \`orion apply\`.`,
    'volume-of-other-owner': (name: string, owner: string) =>
      `The volume "${name}" belongs to "${owner}", and a repository uses only its own volumes.`,
    'setting-reserved': (name: string) => `The setting "${name}" is reserved for the cluster.`,
    'value-not-owned': (kind: string, name: string, owner: string) =>
      `The ${toNoun(kind)} "${name}" does not belong to "${owner}".`,
    'repository-changed': (name: string) => `the repository "${name}" has changed`,
    'losses-changed': (name: string) =>
      `No commit of "${name}" waits for this consent: \`orion git sync ${name}\` shows its state.`,
    'commit-tried': () => 'the commit was tried before',
    'preview-gone': () => 'the preview is gone',
  },
} satisfies FeatureModel;
