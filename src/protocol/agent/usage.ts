// What replicas and nodes use: `GET /api/usage` for now, `GET /api/services/NAME/usage` and `GET /api/nodes/NAME/usage` over time.
//
// Cpu is counted in cores and memory in bytes, as in the resources of a service.

import { z } from 'zod';
import { limits } from '../../lib/limits.ts';
import { gpuSchema, gpuUsageSchema } from '../../model/scheduling/machine-facts.ts';
import { resourceLimitsSchema } from '../../model/services/resource-limits.ts';
import { diskSpaceSchema } from '../../model/volumes/place-schema.ts';
import { agentCall, agentMessage } from './declare.ts';

const cpu = z.number().min(0).describe('cores in use');
const memory = z.int().min(0).describe('bytes in use');
const disk = z.int().min(0).describe('bytes in use on the disk with the data directory of the agent');
const lagMs = z
  .number()
  .min(0)
  .describe('for Node programs: the recent maximum event loop lag, in milliseconds');

const replicaShape = {
  index: z.int().min(0).describe('replica index, from 0'),
  assignment: z.string().describe('name of its assignment'),
  node: z.string().describe('where it runs'),
};

const replicaUsageSchema = z.strictObject({
  service: z.string(),
  ...replicaShape,
  restarts: z.int().min(0).describe('number of restarts'),
  cpu: cpu.exactOptional().describe('cores in use; absent: not known yet, or its agent does not report it'),
  memory: memory
    .exactOptional()
    .describe('bytes in use; absent: not known yet, or its agent does not report it'),
  eventLoopLagMs: lagMs.exactOptional(),
  limits: resourceLimitsSchema.exactOptional().describe('its limits; absent: unlimited'),
});
export type ReplicaUsage = z.infer<typeof replicaUsageSchema>;

const nodeUsageSchema = z.strictObject({
  node: z.string().describe('its name'),
  cpu,
  memory,
  disk: disk.exactOptional(),
  namedDisks: z
    .array(diskSpaceSchema)
    .readonly()
    .exactOptional()
    .describe('the space of its named disks; absent: none'),
  volumeDisks: z
    .array(z.strictObject({ used: z.int().min(0), size: z.int().min(0) }))
    .readonly()
    .exactOptional()
    .describe(
      'bytes of the disks with its volumes, copies and containers, the fullest first; absent: it has used none',
    ),
  gpus: z
    .array(gpuUsageSchema)
    .readonly()
    .exactOptional()
    .describe('usage of its GPUs; absent: it has none, or its agent does not report it'),
  capacity: z
    .strictObject({
      cpu: z.number().min(0),
      memory: z.int().min(0),
      disk: z.int().min(0).exactOptional(),
      gpus: z.array(gpuSchema).readonly().exactOptional(),
    })
    .describe('its capacity'),
});
export type NodeUsage = z.infer<typeof nodeUsageSchema>;

export const usageSchema = z.strictObject({
  at: z.int().min(0).describe('when the leader responded, in milliseconds since 1970 by its clock'),
  nodes: z.array(nodeUsageSchema).readonly().describe('nodes that are connected, by name'),
  replicas: z
    .array(replicaUsageSchema)
    .readonly()
    .describe('replicas that run on them, by service and index'),
});
/** `GET /api/usage`. */
export type Usage = z.infer<typeof usageSchema>;

/** What an agent reports for one replica every few seconds. */
const measuredReplicaSchema = z.strictObject({
  assignmentId: z.string(),
  cpu: cpu.exactOptional(),
  memory,
  eventLoopLagMs: lagMs.exactOptional(),
});
export type MeasuredReplica = z.infer<typeof measuredReplicaSchema>;

export const volumeDisksMax = 64;

/** Of the file system with the data directory of an agent, in bytes. */
const diskSchema = z.strictObject({
  used: z.int().min(0),
  size: z.int().min(0),
  /** What users other than root can still write; 0 without free inodes. */
  free: z.int().min(0).optional(),
});
export type Disk = z.infer<typeof diskSchema>;

const series = z
  .array(z.number().min(0).nullable())
  .readonly()
  .describe('oldest first, the last one is the newest; null where nothing was measured');

const stepSeconds = z.int().min(1).describe('interval between two values');

export const usageRangeSchema = z.enum(['15m', '24h']);
export type UsageRange = z.infer<typeof usageRangeSchema>;

export const usageRanges = {
  '15m': { stepMs: limits.usageSampleMs * limits.usageStepSamples, steps: limits.usageStepsMax },
  '24h': { stepMs: 300_000, steps: 288 },
} as const;

const serviceTotalSchema = z.strictObject({ cpu: series, memory: series, eventLoopLagMs: series });
export type ServiceTotal = z.infer<typeof serviceTotalSchema>;

/** What an agent kept of one replica. */
const replicaHistorySchema = z.strictObject({
  assignmentId: z.string(),
  cpu: series,
  memory: series,
  eventLoopLagMs: series.exactOptional(),
});

export const serviceUsageSchema = z.strictObject({
  stepSeconds,
  replicas: z
    .array(
      z.strictObject({
        ...replicaShape,
        cpu: series,
        memory: series,
        eventLoopLagMs: series.exactOptional(),
      }),
    )
    .readonly()
    .describe('by index; newer replicas have shorter lists; empty for the range 24h'),
  total: serviceTotalSchema
    .exactOptional()
    .describe(
      'of all replicas, including replaced ones: the sum of CPU and memory, and the highest lag; absent: no agent keeps totals',
    ),
  missing: z
    .array(z.string())
    .readonly()
    .describe('nodes with replicas of the service that did not report, because they are not connected'),
});
/** `GET /api/services/NAME/usage`. */
export type ServiceUsage = z.infer<typeof serviceUsageSchema>;

export const nodeHistorySchema = z.strictObject({
  stepSeconds,
  cpu: series,
  memory: series,
  disk: series,
  gpus: z
    .array(z.strictObject({ id: z.string(), load: series, memory: series, celsius: series }))
    .readonly()
    .exactOptional()
    .describe('absent: it has none'),
});
/** `GET /api/nodes/NAME/usage`. */
export type NodeHistory = z.infer<typeof nodeHistorySchema>;

/** What the node and its replicas use at this moment. */
export const usageReport = agentMessage({
  type: 'usage',
  body: {
    disk: diskSchema.optional(),
    /** What copies of volumes may still take. Negative: the agent refuses them. */
    spareBytes: z.number().optional(),
    /** The disks of its places, and those that are mounted within its volumes. */
    volumeDisks: z.array(diskSchema).max(volumeDisksMax).optional(),
    gpus: z.array(gpuUsageSchema).max(64).optional(),
    replicas: z.array(measuredReplicaSchema),
  },
});

/** Asks for the history of the replicas of `service`, or else of the node. */
export const readUsage = agentCall({
  request: 'usage.read',
  response: 'usage.history',
  body: { service: z.string().optional(), range: usageRangeSchema.optional() },
  result: {
    replicas: z.array(replicaHistorySchema).optional(),
    total: serviceTotalSchema.optional(),
    node: nodeHistorySchema.optional(),
  },
  timeoutMs: 1_500,
});

/** On the leader, where the agents are; other peers ask the leader. */
export interface UsageSource {
  now(): Usage;
  ofService(service: string, range?: UsageRange): Promise<ServiceUsage>;
  /** Undefined: its agent keeps none, or does not respond. */
  ofNode(node: string, range?: UsageRange): Promise<NodeHistory | undefined>;
}
