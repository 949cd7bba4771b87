// The messages that open, keep and end a session, and those that enrol an agent while an insecure cluster is being secured.

import { z } from 'zod';
import { labelsSchema } from '../../model/metadata.ts';
import { nameSchema } from '../../model/name-schema.ts';
import { resourcesSchema, runtimeSchema } from '../../model/objects.ts';
import { machineFactsSchema } from '../../model/scheduling/machine-facts.ts';
import { newMachineSchema, nonceSchema } from '../api/machines.ts';
import { setVersionSchema } from './assigned-schema.ts';
import { agentReport } from './declare.ts';

export const sessionReports = [
  agentReport({
    type: 'hello',
    body: {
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
    },
  }),
  agentReport({
    type: 'heartbeat',
    body: {
      timestamp: z.number().min(0),
      /** `cpu`: cores in use, `memory`: bytes in use, of the whole machine. */
      metrics: resourcesSchema,
    },
  }),
  /** The devices differ from those of the hello. If a service is affected, the leader asks for a new hello. */
  agentReport({
    type: 'devices',
    capability: 'level3',
    body: { devices: machineFactsSchema.shape.devices.unwrap() },
  }),
  /** The response to `credentials.ask` has the agent's public keys, and the proof that it has the private ones. */
  agentReport({ type: 'credentials.offer', capability: 'level2', body: { machine: newMachineSchema } }),
  /** The agent stops, and its services keep running. */
  agentReport({ type: 'goodbye', body: {} }),
  /** The machine shuts down, and the agent stops its replicas. */
  agentReport({ type: 'shutdown', capability: 'level2', body: {} }),
] as const;

export const sessionOrders = [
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
  /** To agents with `level2`, while an insecure cluster is being secured: the agent creates keys. */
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
] as const;
