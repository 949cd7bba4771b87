// The messages about the versions of data (src/model/volumes/version-schema.ts).

import { z } from 'zod';
import { volumeEpochSchema } from '../../model/services/volume-schema.ts';
import {
  recordedMemberSchema,
  versionIdSchema,
  versionLimits,
  versionSummariesSchema,
} from '../../model/volumes/version-schema.ts';
import { repositorySchema } from './backup-orders.ts';
import { agentCall, agentMessage } from './declare.ts';

const groupVersionShape = {
  volumes: z.array(volumeEpochSchema),
  /** Empty if the record would be too large. */
  members: z.array(
    z.strictObject({
      member: recordedMemberSchema,
      /** Of a service: the revision that is described. */
      revision: z.int().optional(),
      /** The leader has a report that it runs. */
      hasStarted: z.boolean(),
    }),
  ),
};

/** Describes the current services and jobs of one group to its node. It is sent on each connection, and after a change. */
export const groupVersionOrder = agentMessage({
  type: 'versions.current',
  body: groupVersionShape,
});

/** Precedes the first assignments of a session, and counts as `awaitingVersion` until the orders about volumes have followed them. */
export const awaitedVersionsOrder = agentMessage({
  type: 'versions.awaited',
  body: { members: z.array(z.string()) },
});

/** Asks for the summaries of records on the node. Those that it lacks are left out. */
export const summarizeVersions = agentCall({
  request: 'versions.summarize',
  response: 'versions.summarized',
  body: { ids: z.array(versionIdSchema).max(versionLimits.listedMax) },
  result: { versions: versionSummariesSchema },
  timeoutMs: 10_000,
});

const recordResult = {
  /** Absent: there is none. */
  text: z.string().max(versionLimits.recordBytesMax).optional(),
  error: z.string().max(4_096).optional(),
};

/** Asks for a record on the node, by its id or by the volume whose directory has it. */
export const readVersion = agentCall({
  request: 'versions.read',
  response: 'versions.found',
  body: { id: versionIdSchema.optional(), volume: volumeEpochSchema.optional() },
  result: recordResult,
  timeoutMs: 10_000,
});

/** Asks for the record in a backup. */
export const readBackupVersion = agentCall({
  request: 'backups.readVersion',
  response: 'backups.foundVersion',
  body: { repository: repositorySchema, snapshot: z.string().regex(/^[\da-f]{8,64}$/) },
  result: recordResult,
  timeoutMs: 30_000,
});

export type GroupVersion = z.infer<z.ZodObject<typeof groupVersionShape>>;
