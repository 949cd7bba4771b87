// The JSON messages between agents and the dispatcher over `/ws`. Each is declared in the file of its feature, and listed here.
// The dispatcher sends the desired state as sets of assignments; no message starts or stops a replica by itself.
//
// A1. An agent persists the highest (epoch, term, version) that it has accepted, and rejects lower ones.
// A2. Reports carry a sequence number per assignment that increases across agent restarts; the newest wins.
// A3. Any message may be lost with its connection. After reconnecting, the agent reports everything again.

import { z } from 'zod';
import { present } from '../../lib/assert.ts';
import { addressReport, keptAddressReport, probeAddress } from './address.ts';
import type { assignedSchema, deliveredSecretSchema, setVersionSchema } from './assigned-schema.ts';
import { checkBackups, listBackups, sightBackupTarget, uploadState } from './backup-orders.ts';
import { buildProgress, orderBuild } from './builds.ts';
import { probeNode, probePorts, runChecks } from './checks.ts';
import { findComposeData } from './compose-data.ts';
import { gitCalls } from './git.ts';
import { exportImageOrder, findImages, prefetchImage } from './images.ts';
import { keepGroup, keepProgress, keepRequest } from './keeping.ts';
import { checkLease } from './leases.ts';
import { logChunkReport, logOrders } from './log-streams.ts';
import { maskLogs } from './masked-logs.ts';
import { fileOrders, fileReport } from './named-files.ts';
import { networkOrders, networkReports } from './network.ts';
import { findOriginals } from './originals.ts';
import { readOrigin } from './origins.ts';
import { otelOrder, otelReport } from './otel.ts';
import { checkPaths, findFiles, listShares } from './paths.ts';
import { replicaOrders, replicaReports } from './replicas.ts';
import { sessionOrders, sessionReports } from './session.ts';
import { surveyOriginals } from './survey.ts';
import { tunnelOrder } from './tunnel.ts';
import {
  checkRegistry,
  draftForUpdate,
  keepForUpdate,
  tryRunning,
  tryUpdate,
  verifyCopy,
} from './updates.ts';
import { orderUpgrade } from './upgrades.ts';
import { readUsage, usageReport } from './usage.ts';
import {
  awaitedVersionsOrder,
  groupVersionOrder,
  readBackupVersion,
  readVersion,
  summarizeVersions,
} from './versions.ts';
import { volumeFilesOrder } from './volume-files.ts';
import { volumeOrders, volumeReports } from './volume-orders.ts';

/** It rises when a message changes its meaning. Both sides send theirs, and the leader refuses any other than its own. */
export const agentProtocolVersion = 1;

/** The requests of the leader, each with its response. */
export const calls = [
  probeAddress,
  checkBackups,
  listBackups,
  sightBackupTarget,
  uploadState,
  orderBuild,
  probeNode,
  probePorts,
  runChecks,
  ...gitCalls,
  findImages,
  prefetchImage,
  checkRegistry,
  tryUpdate,
  tryRunning,
  verifyCopy,
  draftForUpdate,
  keepForUpdate,
  keepGroup,
  maskLogs,
  checkPaths,
  findFiles,
  listShares,
  checkLease,
  readOrigin,
  orderUpgrade,
  readUsage,
  surveyOriginals,
  findOriginals,
  findComposeData,
  summarizeVersions,
  readVersion,
  readBackupVersion,
];

/** The other messages of agents. */
const reports = [
  ...sessionReports,
  ...replicaReports,
  ...networkReports,
  ...volumeReports,
  addressReport,
  keptAddressReport,
  fileReport,
  keepRequest,
  logChunkReport,
  otelReport,
  usageReport,
];

/** The other messages of the leader. */
const orders = [
  ...sessionOrders,
  ...replicaOrders,
  exportImageOrder,
  ...networkOrders,
  ...volumeOrders,
  volumeFilesOrder,
  groupVersionOrder,
  awaitedVersionsOrder,
  keepProgress,
  ...fileOrders,
  ...logOrders,
  buildProgress,
  otelOrder,
  tunnelOrder,
];

/** zod asks for proof that a union is not empty. */
const unionOf = <Schema extends z.ZodObject>([first, ...others]: readonly Schema[]) =>
  z.discriminatedUnion('type', [present(first, 'the lists are not empty'), ...others]);

export const agentUpSchema = unionOf([
  ...reports.map(({ schema }) => schema),
  ...calls.map(({ responseSchema }) => responseSchema),
]);
export const agentDownSchema = unionOf([
  ...orders.map(({ schema }) => schema),
  ...calls.map(({ requestSchema }) => requestSchema),
]);

const responseTypes: ReadonlySet<string> = new Set(calls.map(({ response }) => response));

export const isResponse = (message: AgentUp): message is CallResponse => responseTypes.has(message.type);

export const reportTypes: readonly string[] = reports.map(({ type }) => type);

export type AgentCall = (typeof calls)[number];
export type CallResponse = z.infer<AgentCall['responseSchema']>;
export type AgentUp = z.infer<typeof agentUpSchema>;
export type AgentDown = z.infer<typeof agentDownSchema>;
export type SetVersion = z.infer<typeof setVersionSchema>;
export type Assigned = z.infer<typeof assignedSchema>;
export type DeliveredSecret = z.infer<typeof deliveredSecretSchema>;
