// What the leader tells an agent about backups, and what the agent reports. Secrets are sealed to the agent.

import { z } from 'zod';
import { volumeIdSchema } from '../../model/services/volume-schema.ts';
import { versionIdSchema, versionSummariesSchema } from '../../model/volumes/version-schema.ts';
import { assignedSchema, deliveredSecretSchema } from './assigned-schema.ts';
import { agentCall } from './declare.ts';

const namedSecretSchema = deliveredSecretSchema.extend({ name: z.string() });

/** The repository of one volume name. */
export const repositorySchema = z.strictObject({
  target: z.string(),
  location: z.string(),
  password: namedSecretSchema,
  credentials: namedSecretSchema.optional(),
  /** The target is missing unless the repository at `location` has this id. */
  identity: z.strictObject({ id: z.string(), location: z.string() }).optional(),
  /** It has had backups, so it must not be created. */
  isKnown: z.literal(true).optional(),
  clusterId: z.string().optional(),
  /** The takeovers of this side, oldest first. */
  lineage: z.array(z.strictObject({ id: z.string(), time: z.string() })).optional(),
});

/** The repository that is the identity of a target. With `password`, the one that verifies that. */
const placeSchema = repositorySchema
  .pick({ location: true, credentials: true })
  .extend({ password: namedSecretSchema.optional() });

const sightingSchema = z.strictObject({
  id: z.string().max(64).optional(),
  /** Why there is no `id`. */
  error: z.string().max(1_000).optional(),
  /** Present if restic itself has failed. True: nothing shows that the target is unreachable, or has an identity. */
  mayBeMissing: z.boolean().optional(),
  /** The number of components of the mount point that contains a path. A share that is mounted adds some. */
  mountDepth: z.int().min(0),
  /** Of a path that has never had an identity: the directory of the target exists. */
  hasDirectory: z.literal(true).optional(),
});

const sightMannerSchema = z.strictObject({
  /** A target without an identity gets one. */
  create: z.boolean(),
  /** A user has confirmed the location, so all of its path may be created. */
  isAccepted: z.boolean().optional(),
  /** restic also writes a lock, and retries nothing. */
  isTest: z.boolean().optional(),
  /** It has had an identity, so it is missing only if restic says so, and not if it refuses credentials. */
  isKnown: z.boolean().optional(),
});

/** The leader waits this long for a list of backups, besides `slotWait`. */
const listMs = 30_000;

/** The agent gives up a check after this long. */
export const checkMs = 24 * 3_600_000;

/** Callers add this to a timeout, because the agent's deadline begins only when it has a slot for restic. */
export const slotWait = {
  query: { extraMs: 10 * 60_000 },
  background: { extraMs: 7 * 24 * 3_600_000 },
} as const;

const errorSchema = z.string().max(4_096).optional();

/** Asks for the identity of a backup target. */
export const sightBackupTarget = agentCall({
  request: 'backups.sight',
  response: 'backups.sighted',
  body: { place: placeSchema, ...sightMannerSchema.shape },
  result: { sighting: sightingSchema },
  timeoutMs: 2 * listMs,
});

/** Runs `restic check`. Without `subset`, it reads all data. */
export const checkBackups = agentCall({
  request: 'backups.check',
  response: 'backups.checked',
  body: {
    repository: repositorySchema,
    subset: z.strictObject({ part: z.int().min(1), parts: z.int().min(1) }).optional(),
  },
  result: { error: errorSchema },
  timeoutMs: checkMs + listMs,
});

const backupOrderSchema = z.strictObject({
  /** Of the task. */
  id: z.string(),
  volume: volumeIdSchema,
  repository: repositorySchema,
  reason: z.enum(['scheduled', 'manual']).optional(),
  /** The other volumes of its group that have backups. */
  groupedWith: z.array(z.string()).optional(),
  /** Absent: the agent removes no backup. */
  keep: z.strictObject({ daily: z.int(), weekly: z.int(), monthly: z.int() }).optional(),
  /** The last backup before each stays (src/model/volumes/losses.ts). */
  losses: z.array(z.strictObject({ time: z.iso.datetime(), snapshot: z.string().optional() })).optional(),
  /** The data of this loss seems to be missing from the volume. */
  lossTime: z.iso.datetime().optional(),
  /** The data is a local generation of the volume, not a copy. */
  isOnOwner: z.boolean(),
  /** From earlier backups. A much smaller one suspends retention. */
  expectedBytes: z.number(),
  /** It is young and was never restored, so it may be the empty successor of a lost volume. */
  isYoung: z.boolean(),
});

export const trialServiceSchema = z.strictObject({
  /** A replica as the leader would assign it. The agent isolates it. */
  service: assignedSchema,
  /** The same with the image that runs now, if `service` has a new one. */
  running: assignedSchema.optional(),
  /** That of its rollouts. */
  deadlineSeconds: z.number().optional(),
  /** The services that must be ready before it starts. */
  after: z.array(z.string()),
  /** It counts as ready once it has exited with status 0. */
  isStep: z.literal(true).optional(),
  /** They run in it once all services are ready, and must succeed. */
  commands: z.array(z.array(z.string())),
  udpPorts: z.array(z.string()).optional(),
});

const testOrderSchema = z.strictObject({
  id: z.string(),
  /** The first of those that have this task. */
  volume: volumeIdSchema,
  /** A replica as the leader would assign it. The agent isolates it. */
  service: assignedSchema,
  command: z.array(z.string()).optional(),
  ...trialServiceSchema.pick({ deadlineSeconds: true }).shape,
  /** It takes the place of `service` and `command`. Each follows those that it starts after. */
  app: z.array(trialServiceSchema).optional(),
  /** The volumes of the services that have a backup. Their others start like new ones. */
  sources: z.array(z.strictObject({ name: z.string(), repository: repositorySchema, snapshot: z.string() })),
});

export const backupOrdersSchema = z.strictObject({
  backups: z.array(backupOrderSchema),
  tests: z.array(testOrderSchema),
  /** For restores that this node stages, by the uid of the volume that gets the data. */
  repositories: z.record(z.string(), repositorySchema),
});

const snapshotSchema = z.strictObject({
  snapshot: z.string().regex(/^[\da-f]{8,64}$/),
  time: z.iso.datetime(),
  /** Of the volume that was backed up. */
  uid: z.string().max(64),
  /** Of a young volume, while the repository had backups of an earlier volume of its name. */
  isSuccessor: z.boolean(),
  /** The id of the version that has run on its data. Absent: it is unknown. */
  version: versionIdSchema.optional(),
  /** That of its order. */
  lossTime: z.iso.datetime().optional(),
  /** Another side has made it (src/model/volumes/sides.ts). */
  isOfOtherSide: z.literal(true).optional(),
});

export const snapshotsMax = 4_096;

export const backupOutcomeSchema = z.strictObject({
  ...snapshotSchema.omit({ uid: true, version: true, lossTime: true, isOfOtherSide: true }).shape,
  sizeBytes: z.number().min(0),
  target: z.string().max(253),
  isNewRepository: z.boolean(),
  /** Why old backups were not removed. */
  retentionError: errorSchema,
});

/** Asks for the snapshots of a repository, newest first. */
export const listBackups = agentCall({
  request: 'backups.list',
  response: 'backups.listed',
  body: { repository: repositorySchema },
  result: {
    snapshots: z.array(snapshotSchema).max(snapshotsMax),
    /** Of the newest snapshots. */
    versions: versionSummariesSchema.optional(),
    error: errorSchema,
  },
  timeoutMs: listMs,
});

/** Stores the sealed backup of the state, and then keeps the newest `keep` of this cluster and reason, and the young ones. */
const stateOrderSchema = z.strictObject({
  repository: repositorySchema,
  clusterId: z.string(),
  name: z.string(),
  reason: z.string(),
  time: z.iso.datetime(),
  keep: z.int().min(1),
});

/** A piece of the file, or the order that follows the last one. `offset`: the bytes sent before. */
const stateStepSchema = z.union([
  z.strictObject({ offset: z.int(), text: z.string() }),
  z.strictObject({ offset: z.int(), order: stateOrderSchema }),
]);

/** The agent gives up an order after this long. */
export const stateUploadMs = 2 * 3_600_000;

/** Performs one step of sending a backup of the state to a target. For an order, the caller adds `stateUploadMs` to the timeout. */
export const uploadState = agentCall({
  request: 'state.upload',
  response: 'state.uploaded',
  body: { step: stateStepSchema },
  result: {
    /** The backup is stored, but old ones were not removed. */
    retentionError: errorSchema,
    error: errorSchema,
  },
  timeoutMs: 60_000,
});

export type StateOrder = z.infer<typeof stateOrderSchema>;
export type StateStep = z.infer<typeof stateStepSchema>;
export type TargetPlace = z.infer<typeof placeSchema>;
export type SightManner = z.infer<typeof sightMannerSchema>;
export type Sighting = z.infer<typeof sightingSchema>;
export type Repository = z.infer<typeof repositorySchema>;
export type BackupOrder = z.infer<typeof backupOrderSchema>;
export type TrialService = z.infer<typeof trialServiceSchema>;
export type TestOrder = z.infer<typeof testOrderSchema>;
export type BackupOrders = z.infer<typeof backupOrdersSchema>;
export type Snapshot = z.infer<typeof snapshotSchema>;
export type BackupOutcome = z.infer<typeof backupOutcomeSchema>;
