// Schemas of the files in an agent's directory. They are read after a restart, possibly by a later version.
//
// D1. `identity.json` and `desired.json` are durable before the agent acts on them. A replica's record is durable
//     before its process starts (`launching`), so every process has a record.

import { z } from 'zod';
import { networkRowsSchema } from '../../model/network/network-rows.ts';
import { hookEndSchema } from '../../model/services/hooks.ts';
import { generationSchema } from '../../model/volumes/status-schema.ts';
import { assignedSchema, deliveredSecretSchema, setVersionSchema } from './assigned-schema.ts';
import { volumeOrdersShape } from './volume-orders.ts';

/** A process, distinguished from any later one with the same pid. */
const processIdentitySchema = z.strictObject({
  pid: z.int().min(1),
  /** When the kernel started it, in the kernel's own words: clock ticks since boot on Linux. */
  startTime: z.string(),
  /** Of the kernel that ran it; empty where the kernel has none. */
  bootId: z.string(),
});

export const agentIdentitySchema = z.strictObject({
  format: z.literal(1),
  agentId: z.string().min(1).max(64),
  /** Rises with every start; the upper digits of the sequences of its reports. */
  start: z.int().min(1),
});

export const rememberedPeersSchema = z.strictObject({ format: z.literal(1), peers: z.array(z.string()) });

/** The last set of assignments that was accepted. */
export const desiredSchema = z.strictObject({
  format: z.literal(1),
  clusterId: z.string(),
  version: setVersionSchema,
  set: z.array(assignedSchema),
});

/** The tags that the agent pulled, by the id of their image. */
export const pulledImagesSchema = z.strictObject({
  format: z.literal(1),
  images: z.record(z.string(), z.array(z.string())),
});

/** How a process ended, or why there is none. */
const replicaEndSchema = z.strictObject({
  state: z.enum(['exited', 'failed']),
  reason: z.string(),
  message: z.string().optional(),
  exitCode: z.int().optional(),
  /** Only of attempts of jobs. */
  startedAt: z.iso.datetime().optional(),
  finishedAt: z.iso.datetime().optional(),
});

const live = { process: processIdentitySchema, startedAt: z.iso.datetime() };

const replicaPhaseSchema = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('new') }),
  /** A process is about to be started, or just was, and is not known yet. */
  z.strictObject({ kind: z.literal('launching') }),
  z.strictObject({ kind: z.literal('starting'), ...live }),
  z.strictObject({ kind: z.literal('running'), ...live }),
  /** Asked to stop; this lasts until the last process of its group has exited. `end`: the reason, unless it is no longer desired. */
  z.strictObject({
    kind: z.literal('stopping'),
    ...live,
    exitCode: z.int().optional(),
    end: replicaEndSchema.optional(),
  }),
  /** To be started again after a back-off. */
  z.strictObject({ kind: z.literal('waiting'), end: replicaEndSchema }),
  z.strictObject({ kind: z.literal('ended'), end: replicaEndSchema }),
]);

const replicaSchema = z.strictObject({
  assigned: assignedSchema,
  wanted: z.enum(['running', 'stopped']),
  /** Starts after the first. */
  restarts: z.int().min(0),
  /** Ends in a row, each before the replica was stable. */
  failures: z.int().min(0),
  phase: replicaPhaseSchema,
});

export const replicaRecordSchema = z.strictObject({
  format: z.literal(1),
  replica: replicaSchema,
  /** Its own ports by name, kept over restarts. */
  ports: z.record(z.string(), z.int()),
});

/** What health checks found out about a process. Not synced: it counts for as long as the process lives. */
export const healthRecordSchema = z.strictObject({
  format: z.literal(1),
  process: processIdentitySchema,
  /** Absent: no check has decided yet, and an agent without health checks started it. */
  ready: z.boolean().optional(),
  /** Its live check has passed. */
  hasLived: z.boolean(),
});

/** Runs of hooks that the leader asked for. One without an end runs, or ran when the agent ended. */
export const hookMemorySchema = z.strictObject({
  format: z.literal(1),
  runs: z.array(z.strictObject({ id: z.string(), end: hookEndSchema.optional() })),
});

/** What the agent knows for the proxy of its machine. */
export const knownRowsSchema = z.strictObject({
  format: z.literal(1),
  version: setVersionSchema,
  rows: networkRowsSchema,
});

/** Secrets of that proxy, sealed to this public key of the agent. */
export const knownSecretsSchema = z.strictObject({
  format: z.literal(1),
  box: z.string(),
  secrets: z.record(z.string(), deliveredSecretSchema),
});

export const proxyCredentialsSchema = z.strictObject({
  format: z.literal(1),
  /** The public box key of the agent for which it was issued. A machine that joins again has another. */
  box: z.string(),
  certificate: z.string(),
  privateKey: z.string(),
});

/** Files of a service that are complete on this node (agent/sources/versions.ts). */
export const sourceRecordSchema = z.strictObject({
  format: z.literal(1),
  digest: z.string(),
  build: z.string().optional(),
  /** On the disk. */
  bytes: z.int().min(0),
  /** Of the kernel under which they were written. */
  boot: z.string(),
  /** They would outlast a loss of power. */
  isSynced: z.boolean(),
});

/** The files of such a version before a process ran in it, each with its size and time (agent/sources/listing.ts). */
export const sourceListingSchema = z.strictObject({
  format: z.literal(1),
  stamps: z.array(z.tuple([z.string(), z.string()])),
  built: z.array(z.string()),
});

/** The services whose written files are in the directory of such a version (agent/sources/written-files.ts). */
export const sourceUsersSchema = z.strictObject({
  format: z.literal(1),
  services: z.array(z.string()),
  /** The paths of their settings and secrets. */
  given: z.array(z.string()),
  hasData: z.boolean(),
  isPreview: z.boolean(),
});

/** The container engine that this agent keeps to (agent/runtimes/containers/engine-choice.ts). */
export const engineRecordSchema = z.strictObject({ format: z.literal(1), socket: z.string() });

/** The engine's volumes of one replica, by their path in its container (agent/runtimes/containers/image-volumes.ts). */
export const keptVolumesSchema = z.strictObject({
  format: z.literal(1),
  volumes: z.record(z.string(), z.string()),
});

/** Identifies the directory of a volume (agent/volumes/directories.ts). */
export const volumeMarkerSchema = z.strictObject({
  format: z.literal(1),
  uid: z.string(),
  epoch: z.int().min(1),
  /** No program has started on it, so it has no data. */
  isNew: z.literal(true).optional(),
  /** While it is empty: the services whose images had nothing to put into it (agent/volumes/seeding.ts). */
  emptyFor: z.array(z.string()).optional(),
  /** A move has sent the data as this generation, and may have been committed (agent/volumes/orders/ownership.ts). */
  handedOver: z.strictObject({ operation: z.string(), generation: generationSchema }).optional(),
});

/** The last orders about volumes (agent/volumes/orders/saved-orders.ts). */
export const savedOrdersSchema = z.strictObject({
  format: z.literal(1),
  clusterId: z.string(),
  version: setVersionSchema,
  orders: z.strictObject(volumeOrdersShape),
  /** The id of the takeover that their leader followed. */
  side: z.string().optional(),
  /** The uids of the volumes whose data is from another side, and has yet to be set aside. */
  abandoned: z.array(z.string()).optional(),
});

export type SavedOrdersRecord = z.infer<typeof savedOrdersSchema>;
export type VolumeMarker = z.infer<typeof volumeMarkerSchema>;
export type ProcessIdentity = z.infer<typeof processIdentitySchema>;
export type AgentIdentity = z.infer<typeof agentIdentitySchema>;
export type Desired = z.infer<typeof desiredSchema>;
export type ReplicaEnd = z.infer<typeof replicaEndSchema>;
export type ReplicaPhase = z.infer<typeof replicaPhaseSchema>;
export type Replica = z.infer<typeof replicaSchema>;
export type HealthRecord = z.infer<typeof healthRecordSchema>;
export type ReplicaRecord = z.infer<typeof replicaRecordSchema>;
export type SourceUsers = z.infer<typeof sourceUsersSchema>;
export type SourceRecord = z.infer<typeof sourceRecordSchema>;
