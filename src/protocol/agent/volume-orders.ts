// What the leader tells an agent about volumes, and what the agent reports.
//
// O1. Both messages are complete, so the newest one is enough. Each side repeats its own on every connection.
// O2. An agent never removes data because orders no longer mention it, only for `discard` or `volumes.remove`. A copy that is
//     not whole does not count as data.
// O3. A holder takes generations only from the owner and in the epoch that its orders name.
// O4. An agent reports the result of a task or step until its orders no longer have it. Doing one twice is harmless.

import { z } from 'zod';
import { imageVolumeLimits } from '../../model/services/image-volumes.ts';
import { volumeEpochSchema, volumeIdSchema } from '../../model/services/volume-schema.ts';
import { diskSpaceSchema, placeSchema, placesMax } from '../../model/volumes/place-schema.ts';
import {
  generationSchema,
  keptSchema,
  operationSchema,
  originalMarksSchema,
  originSchema,
  pathViewSchema,
  pauseSchema,
  progressSchema,
} from '../../model/volumes/status-schema.ts';
import { versionIdSchema } from '../../model/volumes/version-schema.ts';
import { setVersionSchema } from './assigned-schema.ts';
import { backupOrdersSchema, backupOutcomeSchema } from './backup-orders.ts';
import { agentMessage } from './declare.ts';
import { deviceOrderSchema, deviceReportSchema } from './device-orders.ts';

const listMax = 4_096;

/** The named disk that has the data. Absent: the default place. */
const foundOn = z.string().max(63).optional();

/** The id of the version that has run on the data (versions.ts). Absent: it is unknown. */
const ranOnIt = versionIdSchema.optional();

/** Sent to the owner, to each holder, and to the target of an operation. */
const groupOrderSchema = z.strictObject({
  owner: z.string(),
  volumes: z.array(
    volumeEpochSchema.extend({
      /** False with `copies: 0`: only a move transfers it. */
      isCopied: z.boolean(),
      exclude: z.array(z.string()),
      keepBeforeRollout: z.int(),
      /** Its spec has `keepBeforeRollout`, so a rollout fails unless its data is kept. */
      isKeepRequired: z.literal(true).optional(),
      /** A new image starts even if its data cannot be kept. */
      isCache: z.literal(true).optional(),
      /** The named disk for data that the node creates. Existing data is used on whichever disk it is. */
      disk: z.string().optional(),
      origin: originSchema.optional(),
      operation: operationSchema.optional(),
    }),
  ),
  /** With the target of a move. `port` is absent until that node has reported it. */
  holders: z.array(z.strictObject({ node: z.string(), address: z.string(), port: z.int().optional() })),
  /** The strictest values of its volumes. */
  everySeconds: z.number(),
  pauseSeconds: z.number(),
  megabytesPerSecond: z.number(),
  /** The owner acknowledges it once all that mounts these volumes durably has `onIsolation: stop`. */
  fence: z.string().optional(),
  /** The services and jobs that the fence spares, and the uids of their volumes. They need no leader. */
  spared: z.strictObject({ users: z.array(z.string()), volumes: z.array(z.string()) }).optional(),
  /** Ids of requested copies. Each ends when all holders have a generation that began after the request. */
  copyTasks: z.array(z.string()),
  /** Ids of requested verifications. Each is a copy before which the owner and all holders read their files. */
  verifyTasks: z.array(z.string()).optional(),
  /** The holders that can keep a generation before a rollout. Absent in the saved orders of 0.3.0. */
  keepers: z.array(z.string()).optional(),
});

/** A copy that the owner's data may not descend from (src/model/volumes/lineage.ts). */
export const witnessSchema = generationSchema
  .omit({ time: true })
  .extend({ uid: z.string(), node: z.string() });

export const lineageSchema = z.strictObject({ offered: z.record(z.string(), z.int()), inherited: z.int() });

/** Why the owner cannot use a volume, in the epoch of its orders. It stops the replicas, and starts none. */
const faultSchema = volumeEpochSchema.extend({
  /** The first two are of its disk, and end when that is back. The last one may need a user. */
  kind: z.enum(['missing', 'failing', 'heldBack']),
  message: z.string().max(4_096),
  /** No replica runs on its group, and the holders have what could still be sent. */
  isSettled: z.literal(true).optional(),
});

/**
 * Sent to both nodes. `id`: of the kept data on `from`. `address` and `port`: of `to`, which reports its port after this order.
 * If `to` is `from`, that holder writes a precopy of the data (agent/volumes/precopy.ts).
 */
const keptTransferSchema = z.strictObject({
  uid: z.string(),
  id: z.string(),
  from: z.string(),
  to: z.string(),
  address: z.string(),
  port: z.int().optional(),
  megabytesPerSecond: z.number(),
});

/** A path of the node that a conversion has turned into this volume (agent/volumes/host-paths/host-paths.ts). */
const pathOrderSchema = volumeIdSchema.extend({
  app: z.string(),
  node: z.string(),
  path: z.string(),
  isFile: z.boolean(),
  isMove: z.literal(true).optional(),
  /** When the volume last got the files of the path, by this node's clock. */
  readAt: z.string().optional(),
  marks: originalMarksSchema.optional(),
  view: pathViewSchema,
  /** A service or job mounts the volume. */
  isUsed: z.boolean(),
});

export const volumeOrdersShape = {
  /** The identities that the cluster has recorded. This field and the next two are not saved with the orders. */
  places: z
    .array(z.strictObject({ name: z.string(), id: z.string(), isGivenUp: z.literal(true).optional() }))
    .optional(),
  witnesses: z.array(witnessSchema).optional(),
  devices: z.array(deviceOrderSchema).optional(),
  /** The node's named disks. Absent: none. */
  disks: z.array(z.strictObject({ name: z.string(), path: z.string() })).optional(),
  groups: z.array(groupOrderSchema),
  /** Absent: none. */
  paths: z.array(pathOrderSchema).optional(),
  /** Copies that are no longer needed, unless they are newer than `epoch`. A directory of an earlier epoch is set aside. */
  discard: z.array(
    volumeEpochSchema.extend({
      origin: originSchema.optional(),
      /** `remove`: a holder has the same generation. `keep`: the volume has damage. Absent: the copy stays for a while. */
      fate: z.enum(['remove', 'keep']).optional(),
    }),
  ),
  /** The uids of volumes that are unavailable or damaged. Their kept data may be all that is left, and does not expire. */
  endangered: z.array(z.string()).optional(),
  /** The kept data that another node must have, too. Not saved with the orders. Absent: none. */
  keptTransfers: z.array(keptTransferSchema).optional(),
  /** After a restore of the cluster, no node starts these services and jobs until the leader has checked their version. */
  awaitingVersion: z.array(z.string()).optional(),
  /** Absent: none. */
  restic: backupOrdersSchema.optional(),
};

const volumeStateShape = {
  /** Where this node receives copies. Absent: it does not listen. */
  port: z.int().min(1).max(65_535).optional(),
  /** Every volume directory with a marker, whether the cluster knows it or not. */
  directories: z
    .array(
      volumeEpochSchema.extend({
        /** No program has started on it. */
        isNew: z.literal(true).optional(),
        disk: foundOn,
        sizeBytes: z.number().min(0).optional(),
        bytesPerDay: z.number().min(0).optional(),
        pause: pauseSchema.optional(),
        /** Of a volume that it owns. */
        lineage: lineageSchema.optional(),
      }),
    )
    .max(listMax),
  /** Volumes that it should own, but has no directory for and cannot make one from their origin. Also those of `faults`. */
  missing: z.array(volumeEpochSchema).max(listMax),
  faults: z.array(faultSchema).max(listMax).optional(),
  /** The directories, copies and kept data of a place that is missing are not reported. */
  places: z.array(placeSchema).max(placesMax).optional(),
  /** Of each named disk that is there. It never enters the log. */
  space: z.array(diskSpaceSchema).max(placesMax).optional(),
  /** The node's clocks when it sent the report. */
  clock: z.strictObject({ wallMs: z.number(), uptimeMs: z.number() }).optional(),
  /** Every whole copy. `uptimeMs`: `generation.time` as an uptime of this node, if it has measured that. */
  copies: z
    .array(
      volumeIdSchema.extend({
        generation: generationSchema,
        uptimeMs: z.number().optional(),
        disk: foundOn,
        version: ranOnIt,
      }),
    )
    .max(listMax),
  kept: z
    .array(
      keptSchema.extend({
        ...volumeIdSchema.shape,
        disk: foundOn,
        version: ranOnIt,
        /** A new copy of the volume on this node starts from these files, and needs no space of its own. */
        isReusable: z.literal(true).optional(),
        /** The `rollout` of the order to keep it. */
        rollout: z.iso.datetime().optional(),
        /** It is from before a change of images, and stays only for a week. */
        isExpiring: z.literal(true).optional(),
        /** It shares files with the live volume, and may lose them. */
        isShared: z.literal(true).optional(),
        /** It would share files with the volume after a failover to this node. */
        lacksPrecopy: z.literal(true).optional(),
      }),
    )
    .max(listMax),
  devices: z.array(deviceReportSchema).max(listMax).optional(),
  /** The acknowledged ones. */
  fences: z.array(z.string().max(128)).max(listMax),
  progress: z.array(progressSchema.extend({ uid: z.string() })).max(listMax),
  /** `stopsCopies`: this node makes or takes no copy of the volume until the cause is removed. */
  warnings: z
    .array(
      z.strictObject({
        uid: z.string(),
        message: z.string().max(4_096),
        stopsCopies: z.boolean().optional(),
      }),
    )
    .max(listMax),
  /** The leader records one event for each id. `repair`: past damage, which raises no alert. */
  notices: z
    .array(
      z.strictObject({
        uid: z.string(),
        id: z.string().max(128),
        kind: z.enum(['damage', 'repair', 'collapse']),
        message: z.string().max(4_096),
      }),
    )
    .max(listMax)
    .optional(),
  /** O4, for each volume of the task or operation. */
  results: z
    .array(
      z.strictObject({
        uid: z.string(),
        id: z.string().max(128),
        step: operationSchema.shape.step.optional(),
        error: z.string().max(4_096).optional(),
        /** Of a copy or a move: what the holders now have. After `finishing`, the final data. */
        generation: generationSchema.optional(),
        /** After `finishing` of a conversion. */
        marks: originalMarksSchema.optional(),
        /** Of a backup that succeeded. */
        backup: backupOutcomeSchema.optional(),
      }),
    )
    .max(listMax),
};

export const volumeReports = [
  /** The directories that the agent has created and removed are sent on each connection, until the cluster has recorded them. */
  agentMessage({
    type: 'volumes',
    body: {
      created: z.array(volumeEpochSchema),
      removed: z.array(volumeIdSchema),
      /** Of replicas with `asksForVolumes`: the VOLUMEs of their images for which they wait. */
      wanted: z
        .array(
          z.strictObject({
            assignmentId: z.string(),
            paths: z.array(z.string().max(imageVolumeLimits.pathCharsMax)).max(imageVolumeLimits.pathsMax),
          }),
        )
        .optional(),
    },
  }),
  /** It is sent on each connection, and after a change. */
  agentMessage({ type: 'volumes.state', body: volumeStateShape }),
] as const;

export const volumeOrders = [
  /** It lists all deleted volumes whose data the node may still have. */
  agentMessage({ type: 'volumes.remove', body: { volumes: z.array(volumeIdSchema) } }),
  /** It follows the assignments of the same change. `wallMs` is the leader's time. */
  agentMessage({
    type: 'volumes.orders',
    body: { version: setVersionSchema, wallMs: z.number().min(0).optional(), ...volumeOrdersShape },
  }),
  /** Removes the kept data with this id. */
  agentMessage({ type: 'volumes.forget', body: { name: z.string(), id: z.string() } }),
  /** It works like `tunnel`, for the export of a volume. */
  agentMessage({
    type: 'volumes.export',
    body: { id: z.string().max(64), volume: volumeIdSchema, withExcluded: z.literal(true).optional() },
  }),
] as const;

export type VolumeFault = z.infer<typeof faultSchema>;
export type KeptTransfer = z.infer<typeof keptTransferSchema>;
export type PathOrder = z.infer<typeof pathOrderSchema>;
export type Witness = z.infer<typeof witnessSchema>;
export type GroupOrder = z.infer<typeof groupOrderSchema>;
export type VolumeOrders = z.infer<z.ZodObject<typeof volumeOrdersShape>>;
export type VolumeState = z.infer<z.ZodObject<typeof volumeStateShape>>;
export type VolumeNotice = NonNullable<VolumeState['notices']>[number];
