// The messages that open, keep and end a session, and those that enrol an agent while an insecure cluster is being secured.

import { z } from 'zod';
import { labelsSchema } from '../../model/metadata.ts';
import { nameSchema } from '../../model/name-schema.ts';
import { resourcesSchema, runtimeSchema } from '../../model/objects.ts';
import { machineFactsSchema } from '../../model/scheduling/machine-facts.ts';
import { signedTakeoverSchema, signersSchema } from '../../model/takeover-schema.ts';
import { newMachineSchema, nonceSchema } from '../api/machines.ts';
import { setVersionSchema } from './assigned-schema.ts';
import { agentMessage } from './declare.ts';

export const sessionReports = [
  agentMessage({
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
      /** Digest of the rows that the agent has (network-digest.ts). */
      network: z.string().max(64).optional(),
      facts: machineFactsSchema.optional(),
    },
  }),
  agentMessage({
    type: 'heartbeat',
    body: {
      timestamp: z.number().min(0),
      /** `cpu`: cores in use, `memory`: bytes in use, of the whole machine. */
      metrics: resourcesSchema,
    },
  }),
  /** The devices differ from those of the hello. If a service is affected, the leader asks for a new hello. */
  agentMessage({
    type: 'devices',
    body: { devices: machineFactsSchema.shape.devices.unwrap() },
  }),
  /** The response to `credentials.ask` has the agent's public keys, and the proof that it has the private ones. */
  agentMessage({ type: 'credentials.offer', body: { machine: newMachineSchema } }),
  /** The agent stops, and its services keep running. */
  agentMessage({ type: 'goodbye', body: {} }),
  /** The machine shuts down, and the agent stops its replicas. */
  agentMessage({ type: 'shutdown', body: {} }),
] as const;

export const sessionOrders = [
  agentMessage({
    type: 'welcome',
    body: {
      protocol: z.int(),
      clusterId: z.string(),
      heartbeatMs: z.int(),
      /** URLs of every peer's API, to be kept for the next connection. */
      peers: z.array(z.string()),
      /** Absent if it is 0. */
      epoch: z.int().optional(),
      /** The latest takeover of the leader's side. */
      takeover: signedTakeoverSchema.optional(),
    },
  }),
  /** This peer does not lead: go there (URL), or ask another when it is null. The connection is closed after it. */
  agentMessage({
    type: 'redirect',
    body: {
      leader: z.string().nullable(),
      peers: z.array(z.string()),
      /** This peer has given way to it. */
      takeover: signedTakeoverSchema.optional(),
    },
  }),
  /** It replaces the URLs of the welcome when a peer was added or has moved. */
  agentMessage({ type: 'peers', body: { peers: z.array(z.string()) } }),
  /** The peers whose takeover the agent may follow. It comes after the first assignments, and again when it changes. */
  agentMessage({
    type: 'signers',
    body: {
      ...signersSchema.shape,
      /** The id of this side's latest takeover, whose signer may have been removed since. */
      side: z.string().max(64).optional(),
    },
  }),
  /** This agent cannot be served: another holds its node id, or it speaks another protocol. Closed after it. */
  agentMessage({
    type: 'refused',
    body: {
      reason: z.string(),
      /** An admin has removed the node, so the agent stops its replicas and does not reconnect. */
      isRemoved: z.literal(true).optional(),
    },
  }),
  /** The agent creates keys, while an insecure cluster is being secured. */
  agentMessage({ type: 'credentials.ask', body: { nonce: nonceSchema } }),
  /** The certificate for these keys, and what else the agent needs to speak TLS from now on. */
  agentMessage({
    type: 'credentials',
    body: { certificate: z.string(), authorities: z.array(z.string()), crosses: z.array(z.string()) },
  }),
  /** The leader no longer waits for the response to this call. */
  agentMessage({ type: 'call.cancel', body: { requestId: z.int() } }),
  /** Response to the agent's `shutdown`: the cluster has recorded it, and replaces the replicas of the node. */
  agentMessage({ type: 'shutdown', body: {} }),
] as const;
