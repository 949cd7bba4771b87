// The JSON messages between agents and the dispatcher over `/ws`.
// The dispatcher sends the desired state as sets of assignments; no message starts or stops a replica by itself.
//
// A1. An agent persists the highest (epoch, term, version) that it has accepted, and rejects lower ones.
// A2. Reports carry a sequence number per assignment that increases across agent restarts; the newest wins.
// A3. Any message may be lost with its connection. After reconnecting, the agent reports everything again.

import { z } from 'zod';
import { usageReportSchema } from '../../features/llm/schema.ts';
import { jobLimits } from '../../lib/limits.ts';
import { labelsSchema } from '../../model/metadata.ts';
import { nameSchema } from '../../model/name-schema.ts';
import {
  addressReportSchema,
  addressSpecSchema,
  probeResultSchema,
} from '../../model/network/address-schema.ts';
import { machineProbeSchema, probeOutcomeSchema } from '../../model/network/machine-probe.ts';
import { networkRowsSchema, nodeProxySchema } from '../../model/network/network-rows.ts';
import { replicaReportShape, resourcesSchema, runtimeSchema } from '../../model/objects.ts';
import { checkResultSchema, checkTargetSchema, outsideCheckLimits } from '../../model/outside-check.ts';
import { gpuUsageSchema, machineFactsSchema } from '../../model/scheduling/machine-facts.ts';
import { hookEndSchema, hookRunSchema } from '../../model/services/hooks.ts';
import { volumeEpochSchema, volumeIdSchema } from '../../model/services/volume-schema.ts';
import { upgradeOrderSchema, upgradeReportSchema } from '../../model/upgrade.ts';
import { newMachineSchema, nonceSchema } from '../api/machines.ts';
import { assignedSchema, deliveredSecretSchema } from './assigned-schema.ts';
import {
  backupsCheckShape,
  backupsListedShape,
  backupsListShape,
  backupsSightedShape,
  backupsSightShape,
  stateStepSchema,
} from './backup-orders.ts';
import { buildOrderSchema, buildProgressSchema, buildReportSchema } from './builds.ts';
import { gitCallSchemas, gitResponseSchemas } from './git.ts';
import { logSelectionSchema } from './log-selection.ts';
import { maskedLogsSchema, maskLogsSchema } from './masked-logs.ts';
import { fileOrderSchemas, fileReportSchema } from './named-files.ts';
import { exportStatsSchema, otelConfigSchema, signals } from './otel.ts';
import { demandSchema, trafficSchema } from './traffic.ts';
import { tunnelRequestSchema } from './tunnel.ts';
import {
  diskSchema,
  measuredReplicaSchema,
  nodeHistorySchema,
  replicaHistorySchema,
  serviceTotalSchema,
  usageRangeSchema,
  volumeDisksMax,
} from './usage.ts';
import { volumeOrdersShape, volumeStateShape } from './volume-orders.ts';

/** In base64. An agent sends one byte more than the limit to show that an output exceeds it. */
export const outputCharsMax = 4 * Math.ceil((jobLimits.outputBytesMax + 1) / 3);

/** Rises when a message changes its meaning; both ends name theirs and the gateway refuses one it does not speak. */
export const agentProtocolVersion = 1;

/** Orders assignment sets over recoveries (epoch), leaders (term) and changes (version, a log index). */
export const setVersionSchema = z.strictObject({
  epoch: z.int().min(0),
  term: z.int().min(0),
  version: z.int().min(0),
});

const timestampMs = z.number().min(0);

/** In one `images.ask`. */
export const askedImagesMax = 128;

/** An image on a node, with its tags and digests (`fullImageName`). */
const namedImageSchema = z.strictObject({ id: z.string(), names: z.array(z.string()) });

export const agentUpSchema = z.discriminatedUnion('type', [
  z.strictObject({
    type: z.literal('hello'),
    protocol: z.int(),
    /** Drawn once, kept in the agent's directory: a second agent under the same node id is refused while one is live. */
    agentId: z.string().min(1).max(64),
    nodeId: nameSchema,
    name: z.string().max(253),
    address: z.string().max(253),
    labels: labelsSchema,
    capacity: resourcesSchema,
    runtimes: z.array(runtimeSchema),
    running: z.array(z.strictObject({ assignmentId: z.string(), pid: z.int(), startedAt: z.string() })),
    lastVersion: setVersionSchema.optional(),
    /** Only to peers with `level2`: digest of the rows that the agent has (network-digest.ts). */
    network: z.string().max(64).optional(),
    /** Only to peers with `level2`. */
    facts: machineFactsSchema.optional(),
  }),
  z.strictObject({
    type: z.literal('heartbeat'),
    timestamp: timestampMs,
    /** `cpu`: cores in use, `memory`: bytes in use, of the whole machine. */
    metrics: resourcesSchema,
  }),
  z.strictObject({
    type: z.literal('status'),
    assignmentId: z.string(),
    ...replicaReportShape,
    reason: z.string().max(64).optional(),
    message: z.string().max(4_096).optional(),
    output: z.base64().max(outputCharsMax).optional(),
  }),
  z.strictObject({
    type: z.literal('logs.chunk'),
    streamId: z.int(),
    lines: z.array(
      z.strictObject({
        index: z.int(),
        time: z.iso.datetime(),
        line: z.string(),
        /** Only to a `level2` side: the line is the agent's own and says that so many were skipped here. */
        skipped: z.int().min(1).optional(),
      }),
    ),
    /** Sent once on a following stream with `select`, after all existing lines. */
    current: z.literal(true).optional(),
    /** The stream is over: everything asked for was sent, or `error` says why not. */
    end: z.boolean(),
    error: z.string().optional(),
  }),
  /** Only to peers with `level2`, as the next one: what runs here uses now. */
  z.strictObject({
    type: z.literal('usage'),
    disk: diskSchema.optional(),
    /** What copies of volumes may still take (capability `level3`). Negative: the agent refuses them. */
    spareBytes: z.number().optional(),
    /** The disks of its places, and those that are mounted within its volumes. */
    volumeDisks: z.array(diskSchema).max(volumeDisksMax).optional(),
    /** Only to peers with `level2`. */
    gpus: z.array(gpuUsageSchema).max(64).optional(),
    replicas: z.array(measuredReplicaSchema),
  }),
  /** Response to `usage.read`: the recent history of the replicas of a service, or of the node. */
  z.strictObject({
    type: z.literal('usage.history'),
    requestId: z.int(),
    replicas: z.array(replicaHistorySchema).optional(),
    total: serviceTotalSchema.optional(),
    node: nodeHistorySchema.optional(),
  }),
  /** Only to peers with `level2`: how a hook ended, in the environment of this assignment. */
  z.strictObject({
    type: z.literal('hook.end'),
    service: z.string(),
    assignmentId: z.string(),
    /** Which run the leader asked for; absent: `beforeStart`, which is reported once. */
    run: z.string().optional(),
    end: hookEndSchema,
  }),
  /** Only to peers with `level2`: the proxy of its machine. Said on each connection, and after a change. */
  z.strictObject({
    type: z.literal('proxy'),
    proxy: nodeProxySchema,
    /** Of the running proxy, for people. Null: it does not report its build. */
    build: z.string().max(64).nullish(),
  }),
  /** Only to peers with `level2`: what went through that proxy. Of several agents that share one, only one reports it. */
  z.strictObject({ type: z.literal('traffic'), traffic: trafficSchema }),
  /** Only to peers with `level2`: the on-demand services that this proxy uses. Said on each connection, and after a change. */
  z.strictObject({ type: z.literal('demand'), demand: demandSchema }),
  /** The model usage of each key at this proxy. */
  z.strictObject({ type: z.literal('model.usage'), report: usageReportSchema }),
  /** While the rows have a shared address. Sent on each connection, and after a change. */
  z.strictObject({ type: z.literal('address'), report: addressReportSchema }),
  buildReportSchema,
  /** Sent regularly while the agent exports by OTLP. */
  z.strictObject({ type: z.literal('otel.stats'), stats: z.array(exportStatsSchema).max(signals.length) }),
  /** Response to `upgrade.order`. */
  z.strictObject({ type: z.literal('upgrade.report'), requestId: z.int(), report: upgradeReportSchema }),
  /** Response to `checks.run`, in the order of its targets. */
  z.strictObject({
    type: z.literal('checks.results'),
    requestId: z.int(),
    results: z.array(checkResultSchema).max(outsideCheckLimits.targetsMax),
  }),
  maskedLogsSchema,
  /** Response to `machine.probe`. */
  z.strictObject({ type: z.literal('machine.probed'), requestId: z.int(), outcome: probeOutcomeSchema }),
  /** Response to `address.probe`. */
  z.strictObject({ type: z.literal('address.probed'), requestId: z.int(), result: probeResultSchema }),
  /** Only to peers with `level3`: the directories that it has created and removed. Sent on each connection, until the cluster has recorded them. */
  z.strictObject({
    type: z.literal('volumes'),
    created: z.array(volumeEpochSchema),
    removed: z.array(volumeIdSchema),
  }),
  /** Only to peers with `level3`. Sent on each connection, and after a change. */
  z.strictObject({ type: z.literal('volumes.state'), ...volumeStateShape }),
  ...gitResponseSchemas,
  fileReportSchema,
  /** Response to `backups.list`. */
  z.strictObject({ type: z.literal('backups.listed'), ...backupsListedShape }),
  /** Response to `backups.sight`. */
  z.strictObject({ type: z.literal('backups.sighted'), ...backupsSightedShape }),
  /** Response to `backups.check`. */
  z.strictObject({
    type: z.literal('backups.checked'),
    requestId: z.int(),
    error: z.string().max(4_096).optional(),
  }),
  /** Response to `state.upload`. `retentionError`: the backup is stored, but old ones were not removed. */
  z.strictObject({
    type: z.literal('state.uploaded'),
    retentionError: z.string().max(4_096).optional(),
    requestId: z.int(),
    error: z.string().max(4_096).optional(),
  }),
  /** Only to peers with `level3`: its devices differ from those of its hello. If a service is affected, the leader asks for a new hello. */
  z.strictObject({ type: z.literal('devices'), devices: machineFactsSchema.shape.devices.unwrap() }),
  /** Only to peers with `level3`: images that the agent has pulled, and would remove. */
  z.strictObject({ type: z.literal('images.ask'), images: z.array(namedImageSchema).max(askedImagesMax) }),
  /** Response to `credentials.ask`: its public keys, and the proof that it has them. */
  z.strictObject({ type: z.literal('credentials.offer'), machine: newMachineSchema }),
  /** The agent stops; its services live on. */
  z.strictObject({ type: z.literal('goodbye') }),
  /** Only to peers with `level2`: the machine shuts down, and the agent stops its replicas. */
  z.strictObject({ type: z.literal('shutdown') }),
]);

export const agentDownSchema = z.discriminatedUnion('type', [
  z.strictObject({
    type: z.literal('welcome'),
    protocol: z.int(),
    clusterId: z.string(),
    heartbeatMs: z.int(),
    /** URLs of every peer's API, to be kept for the next connection. */
    peers: z.array(z.string()),
  }),
  /** This peer does not lead: go there (URL), or ask another when it is null. The connection is closed after it. */
  z.strictObject({ type: z.literal('redirect'), leader: z.string().nullable(), peers: z.array(z.string()) }),
  /** Only to `level2` agents: as in the welcome, when a peer was added or has moved. */
  z.strictObject({ type: z.literal('peers'), peers: z.array(z.string()) }),
  /** This agent cannot be served: another holds its node id, or it speaks another protocol. Closed after it. */
  z.strictObject({
    type: z.literal('refused'),
    reason: z.string(),
    /** To agents with `level4`: an admin has removed the node, so the agent stops its replicas and does not reconnect. */
    isRemoved: z.literal(true).optional(),
  }),
  z.strictObject({
    type: z.literal('assignments'),
    clusterId: z.string(),
    epoch: z.int(),
    term: z.int(),
    version: z.int(),
    /** The version that `changes` build on; 0 for a complete set. */
    previous: z.int(),
    /** True: `set` is everything; what is not in it is stopped. False: `changes` alter the set of `previous`. */
    complete: z.boolean(),
    set: z.array(assignedSchema).optional(),
    changes: z
      .array(
        z.discriminatedUnion('type', [
          z.strictObject({ type: z.literal('put'), assignment: assignedSchema }),
          z.strictObject({ type: z.literal('delete'), assignmentId: z.string() }),
        ]),
      )
      .optional(),
  }),
  /** Only to agents with `level2`: what the proxy of the node needs to know. */
  z.strictObject({
    type: z.literal('network'),
    version: setVersionSchema,
    /** True: `rows` are all. False: they alter those that the agent has. */
    complete: z.boolean(),
    rows: networkRowsSchema,
  }),
  /** Also to these: all secrets that the proxy may open, by name. */
  z.strictObject({
    type: z.literal('network.secrets'),
    secrets: z.record(z.string(), deliveredSecretSchema),
  }),
  buildOrderSchema,
  buildProgressSchema,
  /** To agents with `level3`. Without `config`, the export ends. */
  z.strictObject({ type: z.literal('otel.config'), config: otelConfigSchema.optional() }),
  /** To agents with `level3`, repeatedly while an upgrade runs. Without an order, it asks whether one could succeed. */
  z.strictObject({
    type: z.literal('upgrade.order'),
    requestId: z.int(),
    order: upgradeOrderSchema.optional(),
  }),
  /** To agents with `level3`. */
  z.strictObject({
    type: z.literal('checks.run'),
    requestId: z.int(),
    targets: z.array(checkTargetSchema).max(outsideCheckLimits.targetsMax),
  }),
  /** To agents with `level3`: asks whether the machine of a silent node responds. */
  z.strictObject({ type: z.literal('machine.probe'), requestId: z.int(), probe: machineProbeSchema }),
  /** To agents with `level3`: asks which device replies to ARP for an address. */
  z.strictObject({
    type: z.literal('address.probe'),
    requestId: z.int(),
    spec: addressSpecSchema,
    waitMs: z.int().min(1).max(5_000),
  }),
  /** Only to agents with `level2`. Said again on each connection, until the end of the run is known. */
  z.strictObject({
    type: z.literal('hook.run'),
    service: z.string(),
    assignmentId: z.string(),
    run: hookRunSchema.omit({ node: true, assignment: true }),
  }),
  z.strictObject({
    type: z.literal('logs.open'),
    streamId: z.int(),
    assignmentId: z.string(),
    /** Only to agents with `level2`: the assignment is an attempt of this task, and may have ended. */
    task: z.int().min(0).optional(),
    /** Lines from the end to begin with. */
    tail: z.int().min(0),
    follow: z.boolean(),
    /** Lines that may be sent before the next credit. */
    credit: z.int().min(1),
    select: logSelectionSchema.optional(),
    /** Only to agents with `level4`: a note replaces a log that may contain secrets. */
    withoutSecrets: z.literal(true).optional(),
  }),
  /** To agents with `level2`: what earlier runs and replaced replicas of a service wrote on this node; handled like `logs.open`. */
  z.strictObject({
    type: z.literal('logs.previous'),
    streamId: z.int(),
    service: z.string(),
    /** Only this one; absent: all. */
    replica: z.int().min(0).optional(),
    /** Lines from the end of each log. */
    tail: z.int().min(0),
    credit: z.int().min(1),
    select: logSelectionSchema.optional(),
    withoutSecrets: z.literal(true).optional(),
  }),
  /** To agents with `level2`: the access log of a service on this node; handled like `logs.open`. */
  z.strictObject({
    type: z.literal('logs.access'),
    streamId: z.int(),
    service: nameSchema,
    tail: z.int().min(0),
    follow: z.boolean(),
    credit: z.int().min(1),
    select: logSelectionSchema.optional(),
  }),
  /** To agents with `level2`, after each complete set: the only attempts whose logs stay. */
  z.strictObject({ type: z.literal('logs.keep'), assignmentIds: z.array(z.string()) }),
  /** To the same: attempts whose runs are gone. */
  z.strictObject({ type: z.literal('logs.remove'), assignmentIds: z.array(z.string()) }),
  /** To agents with `level3`: all deleted volumes whose data the node may still have. */
  z.strictObject({ type: z.literal('volumes.remove'), volumes: z.array(volumeIdSchema) }),
  /** To agents with `level3`, after the assignments of the same change. `wallMs`: the leader's time. */
  z.strictObject({
    type: z.literal('volumes.orders'),
    version: setVersionSchema,
    wallMs: timestampMs.optional(),
    ...volumeOrdersShape,
  }),
  /** To agents with `level3`: asks for the snapshots of a repository. */
  z.strictObject({ type: z.literal('backups.list'), ...backupsListShape }),
  /** To the same: one step of sending a backup of the state to a target. */
  z.strictObject({ type: z.literal('state.upload'), requestId: z.int(), step: stateStepSchema }),
  /** To the same: removes the kept data with this id. */
  z.strictObject({ type: z.literal('volumes.forget'), name: z.string(), id: z.string() }),
  /** To the same: like `tunnel`, for the export of a volume. */
  z.strictObject({ type: z.literal('volumes.export'), id: z.string().max(64), volume: volumeIdSchema }),
  /** To agents with `level3`: like `tunnel`, for HTTP requests to the model gateway of their proxy. */
  z.strictObject({ type: z.literal('models.connect'), id: z.string().max(64) }),
  /** To agents with `level4`: asks for the identity of a backup target. */
  z.strictObject({ type: z.literal('backups.sight'), ...backupsSightShape }),
  /** To the same: runs `restic check`. */
  z.strictObject({ type: z.literal('backups.check'), ...backupsCheckShape }),
  maskLogsSchema,
  ...gitCallSchemas,
  ...fileOrderSchemas,
  /** Response to `images.ask`, unless the cluster needs them all. */
  z.strictObject({ type: z.literal('images.unused'), ids: z.array(z.string()) }),
  z.strictObject({ type: z.literal('logs.credit'), streamId: z.int(), credit: z.int().min(1) }),
  z.strictObject({ type: z.literal('logs.close'), streamId: z.int() }),
  /** To agents with `level2`. `service`: of its replicas; absent: of the node. `range` needs `level3`. */
  z.strictObject({
    type: z.literal('usage.read'),
    requestId: z.int(),
    service: z.string().optional(),
    range: usageRangeSchema.optional(),
  }),
  /** To agents with `level2`: the agent opens a tunnel with this id (`tunnelHeader`), and does what the client asks for. */
  z.strictObject({
    type: z.literal('tunnel'),
    id: z.string().max(64),
    assignmentId: z.string(),
    request: tunnelRequestSchema,
  }),
  /** To agents with `level2`, while an open cluster is being locked: the agent makes keys. */
  z.strictObject({ type: z.literal('credentials.ask'), nonce: nonceSchema }),
  /** The certificate for these keys, and what else the agent needs to speak TLS from now on. */
  z.strictObject({
    type: z.literal('credentials'),
    certificate: z.string(),
    authorities: z.array(z.string()),
    crosses: z.array(z.string()),
  }),
  /** Response to the agent's `shutdown`: the cluster has recorded it, and replaces the replicas of the node. */
  z.strictObject({ type: z.literal('shutdown') }),
]);

export type SetVersion = z.infer<typeof setVersionSchema>;
export type AgentUp = z.infer<typeof agentUpSchema>;
export type AgentDown = z.infer<typeof agentDownSchema>;
export type Assigned = z.infer<typeof assignedSchema>;
export type DeliveredSecret = z.infer<typeof deliveredSecretSchema>;
export type NamedImage = z.infer<typeof namedImageSchema>;
