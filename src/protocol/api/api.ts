// Responses of the HTTP API other than objects, shared by the peers and the client (docs/reference/http-api.md). Fields
// may be added, but never change their meaning. Types are inferred from the schemas that `GET /api/openapi.json`
// publishes.

import { z } from 'zod';
import type { Origin } from '../../model/command.ts';
import { commitSchema } from '../../model/commit.ts';
import { manifestKinds } from '../../model/manifest/sections.ts';
import { timestampSchema } from '../../model/metadata.ts';
import { serviceSpecSchema } from '../../model/objects.ts';
import { imageIdSchema } from '../../model/services/image-pin.ts';
import { plannedApp } from './apps.ts';
import {
  objectDiff,
  crowdedNode,
  plannedAddress,
  plannedQuorum,
  plannedReplica,
  plannedVolume,
} from './dry-run.ts';
import type { problemSchema } from './problem-schema.ts';

export interface List<T> {
  readonly items: readonly T[];
  /** The log index that the list is as of. */
  readonly resourceVersion: string;
  /** Asks for what comes next, where `limit` cut the list off. */
  readonly continue?: string;
  /** How many more there are, where `limit` cut the list off. */
  readonly remaining?: number;
}

const versionSchema = z
  .string()
  .regex(/^[0-9]{1,16}$/)
  .describe('the log index at which this was read');

export const listSchema = <T extends z.ZodType>(item: T) =>
  z.strictObject({
    items: z.array(item).readonly(),
    resourceVersion: versionSchema,
    continue: z.string().exactOptional().describe('token for the next page, if limit truncated the list'),
    remaining: z
      .int()
      .min(0)
      .exactOptional()
      .describe('number of remaining items, if limit truncated the list'),
  });

const changesSchema = z
  .array(
    z.strictObject({
      kind: z.enum(manifestKinds),
      name: z.string(),
      action: z.enum(['created', 'updated', 'deleted', 'unchanged']),
    }),
  )
  .readonly();

export const applyResponseSchema = z.strictObject({
  status: z
    .enum(['accepted', 'dryRun'])
    .describe('accepted: the request is committed; replicas may not be running yet'),
  resourceVersion: versionSchema,
  changes: changesSchema,
  diff: z.array(objectDiff).readonly().exactOptional().describe('dry run only: what would change'),
  placement: z
    .array(plannedReplica)
    .readonly()
    .exactOptional()
    .describe('dry run only: where the replicas of the changed services would be placed'),
  warnings: z
    .array(z.string())
    .readonly()
    .exactOptional()
    .describe('likely mistakes and, in a dry run, consequences to consider'),
});
export type ApplyResponse = z.infer<typeof applyResponseSchema>;

/** `GET /api/nodes/NAME/loss`. */
export const lossResponseSchema = z.strictObject({
  placement: z
    .array(plannedReplica)
    .readonly()
    .describe(
      'where the replicas of the node would be placed without it, and the replicas that they would preempt',
    ),
  volumes: z
    .array(plannedVolume)
    .readonly()
    .optional()
    .describe('the volumes that it has or holds a copy of; absent: none'),
  apps: z.array(plannedApp).readonly().optional().describe('the apps that it affects; absent: not checked'),
  crowded: z
    .array(crowdedNode)
    .readonly()
    .optional()
    .describe('the nodes that would be short of memory; absent: none'),
  continuing: z
    .array(z.string())
    .readonly()
    .optional()
    .describe('services that keep a ready replica on another node'),
  ending: z
    .array(z.string())
    .readonly()
    .optional()
    .describe(
      'services that stop and are not moved, because of `everyNode`, `restart: never`, or a lost quorum',
    ),
  quorum: plannedQuorum
    .optional()
    .describe('the quorum without the peer on its machine, which all moves need; absent: not checked'),
  address: plannedAddress.optional().describe('absent: there is no shared address'),
});
export type LossResponse = z.infer<typeof lossResponseSchema>;

const revisionSchema = z.strictObject({
  revision: z.int().min(1),
  index: z.int().min(0).describe('the log index of its request, shared by the revisions of one apply'),
  time: timestampSchema.describe('when it was requested'),
  actor: z.string().describe('who requested it'),
  result: z.enum(['progressing', 'complete', 'failed', 'superseded']).describe('the outcome of its rollout'),
  spec: serviceSpecSchema,
  labels: z.record(z.string(), z.string()),
  repeats: z
    .int()
    .min(1)
    .exactOptional()
    .describe('the revision that introduced this workload, if this one repeats it'),
  commit: commitSchema.exactOptional().describe('the commit that it was deployed from'),
  image: imageIdSchema.exactOptional().describe('the image that its replicas run, once one has started'),
  changedValues: z
    .array(z.string())
    .readonly()
    .exactOptional()
    .describe('the settings and imported secrets that differ from the revision before, such as setting/mode'),
  message: z.string().exactOptional().describe('how it failed, with the last lines of a replica'),
  reverts: z
    .int()
    .min(1)
    .exactOptional()
    .describe('the revision whose rollout failed, if this one is the rollback'),
});
/** One version of a service. */
export type RevisionView = z.infer<typeof revisionSchema>;

/** `GET /api/services/NAME/revisions`, newest first. */
export const revisionListSchema = listSchema(revisionSchema);

export const liveResponseSchema = z.strictObject({ status: z.literal('ok') });

export const readyResponseSchema = z.strictObject({
  status: z.enum(['ok', 'unavailable']),
  reasons: z.array(z.string()).readonly().describe('reasons why it cannot serve yet; empty when it can'),
});
export type ReadyResponse = z.infer<typeof readyResponseSchema>;

export type Problem = z.infer<typeof problemSchema>;

/** A change of members, as a user asks for it. */
export type MemberRequest =
  | {
      readonly kind: 'add';
      readonly id: string;
      readonly api: string;
      readonly raft: string;
      /** `voter` is promoted by the leader when it has caught up. */
      readonly as: 'voter' | 'learner';
      /** It takes the place of the peer of that id, whose disk is lost. */
      readonly replace: boolean;
    }
  | { readonly kind: 'remove'; readonly id: string }
  | { readonly kind: 'promote'; readonly id: string };

/** Leadership is handed over: to the voter of that name, or to the one that holds most. */
export interface TransferRequest {
  readonly kind: 'transfer';
  readonly to: string | undefined;
}

/** What only the leader can do, beside applying commands: passed on to it by the peer that was asked. */
export type LeaderRequest = MemberAsked | TransferRequest | { readonly kind: 'stats' };

/** A change of members, and who requested it. */
export type MemberAsked = MemberRequest & { readonly origin: Origin };

const memberSchema = z.strictObject({
  id: z.string(),
  storeId: z.string(),
  api: z.string(),
  raft: z.string(),
});

const configurationViewSchema = z.strictObject({
  index: z.int().min(0).describe('log index at which it takes effect'),
  voters: z.array(memberSchema).readonly(),
  learners: z
    .array(z.strictObject({ ...memberSchema.shape, wants: z.enum(['voter', 'learner']) }))
    .readonly(),
});
export type ConfigurationView = z.infer<typeof configurationViewSchema>;

const beforeAndAfterSchema = z.strictObject({
  before: z.int().min(0),
  after: z.int().min(0).describe('once the change is complete, including promotions'),
});

/** Response to a membership change. */
export const membersResponseSchema = z.strictObject({
  configuration: configurationViewSchema,
  voters: beforeAndAfterSchema,
  tolerance: beforeAndAfterSchema.describe('how many voters may fail without loss of quorum'),
});
export type MembersResponse = z.infer<typeof membersResponseSchema>;

/** Response to a leadership transfer. */
export const transferResponseSchema = z.strictObject({
  ...membersResponseSchema.shape,
  before: z.string().describe('the leader at the time of the request'),
  leader: z.string().describe('the current leader'),
});
export type TransferResponse = z.infer<typeof transferResponseSchema>;

export const pauseResponseSchema = z.strictObject({
  peer: z.string().describe('the leader that pauses'),
  seconds: z.int(),
});
export type PauseResponse = z.infer<typeof pauseResponseSchema>;

const peerViewSchema = z.strictObject({
  id: z.string(),
  storeId: z.string().nullable().describe('null until its disk is known'),
  api: z.string(),
  raft: z.string(),
  role: z.enum(['leader', 'follower', 'candidate', 'learner', 'unknown']),
  voter: z.boolean(),
  witness: z.literal(true).exactOptional().describe('its machine only votes'),
  match: z.int().min(0).nullable().describe("leader only: how far its log is known to equal the leader's"),
  replication: z
    .enum(['probe', 'replicate', 'snapshot'])
    .nullable()
    .describe(
      'leader only: replication state; probe: the leader searches for where their logs diverge; replicate: it is ' +
        'sent new entries; snapshot: it needs entries that the leader has compacted, and is sent the whole state',
    ),
  lastContactMs: z.number().min(0).nullable().describe('milliseconds since this peer last heard from it'),
  version: z.string().nullable(),
  level: z
    .int()
    .min(1)
    .nullable()
    .exactOptional()
    .describe('highest feature level that its build supports; null while this peer has no connection to it'),
});
export type PeerView = z.infer<typeof peerViewSchema>;

const alarmViewSchema = z.strictObject({
  peer: z.string().describe('id of the peer, or name of the node, that it is about'),
  kind: z.enum([
    'corruption',
    'disk-full',
    'state-differs',
    'disk-stalled',
    'outdated',
    'archives',
    'certificate',
    'job-blocked',
    'gave-way',
  ]),
  message: z.string().describe('what happened, and what to do'),
  sinceMs: z.number().min(0).describe('since when, in milliseconds since 1970'),
});

/** `GET /api/cluster`, served from this peer's local state. */
export const clusterViewSchema = z.strictObject({
  clusterId: z.string().nullable(),
  name: z.string(),
  self: z.string(),
  leader: z.string().nullable(),
  term: z.int().min(0),
  commitIndex: z.int().min(0),
  appliedIndex: z.int().min(0),
  peers: z.array(peerViewSchema).readonly(),
  level: z
    .strictObject({
      active: z
        .int()
        .min(1)
        .describe('the feature level of the cluster; it rises once every member supports more'),
      supported: z.int().min(1).describe('highest level that the build of this peer supports'),
    })
    .exactOptional()
    .describe('feature levels, for rolling upgrades'),
  quorum: z.strictObject({
    need: z.int(),
    have: z
      .int()
      .nullable()
      .describe(
        'voters that the leader heard from within an election timeout, including itself; null on other peers',
      ),
    voters: z.int(),
  }),
  log: z
    .strictObject({ base: z.int().min(0), lastIndex: z.int().min(0), bytes: z.int().min(0) })
    .describe('the log of this peer; entries up to base have been compacted'),
  alarms: z.array(alarmViewSchema).readonly().describe('problems of any peer that this one knows about'),
  address: z
    .strictObject({
      address: z.string(),
      holder: z.string().nullable().describe('the node that has it; null while none does'),
      standby: z.array(z.string()).describe('nodes that can take over'),
      api: z.string().describe('URL of the API at this address'),
    })
    .exactOptional()
    .describe('the shared address, if one is set; only in GET /api/cluster'),
  formerPeers: z
    .array(z.string())
    .readonly()
    .exactOptional()
    .describe(
      'the peers that a takeover has left behind, until they rejoin or are removed; only in GET /api/cluster',
    ),
});
export type ClusterView = z.infer<typeof clusterViewSchema>;

const diskShape = {
  fsyncP99Ms: z
    .number()
    .min(0)
    .nullable()
    .describe('99th percentile of the last syncs of the log, in milliseconds; null before the first'),
  logBytes: z.int().min(0).describe('size of the log'),
};

/** `GET /api/cluster/stats`, and with `ageMs` the event `stats` of a watch. */
export const leaderStatsSchema = z.strictObject({
  at: z.int().min(0).describe('when the leader collected this, in milliseconds since 1970 by its clock'),
  cluster: clusterViewSchema,
  disk: z.strictObject(diskShape).describe("the leader's"),
  peers: z
    .record(z.string(), z.strictObject({ ...diskShape, appliedIndex: z.int().min(0) }))
    .describe('by id: every peer that the leader has heard from'),
  nodes: z
    .record(
      z.string(),
      z.strictObject({
        cpu: z.number().min(0).describe('cores in use'),
        memory: z.number().min(0).describe('bytes in use'),
        version: z.string().exactOptional().describe('build of its agent'),
        proxy: z
          .string()
          .nullable()
          .exactOptional()
          .describe('build of its proxy; null if that does not report it'),
        level: z.int().min(1).exactOptional().describe('highest feature level that its agent supports'),
        atMs: z.int().min(0).describe('when it was reported, in milliseconds since 1970'),
      }),
    )
    .describe('by name: every node whose agent has a session'),
});
