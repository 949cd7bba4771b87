// Every request and response body of the HTTP API as named JSON Schema (2020-12): the `components` of its OpenAPI
// document.
//
// J1. They are generated from the schemas that validate requests and define the response types. (Bodies with one field
//     are validated by hand, for speed; the fuzz test checks that their schemas here agree.)

import { z } from 'zod';
import { limits } from '../../lib/limits.ts';
import { mergeParts } from '../../lib/merge-parts.ts';
import { rolloutActions } from '../../model/command.ts';
import * as features from '../../model/features.ts';
import { embeddable, type JsonSchema, showPiped } from '../../model/json-schema.ts';
import { manifestSchema } from '../../model/manifest/schema.ts';
import { objectSchemas } from '../../model/objects.ts';
import { unbindBodySchema } from '../../model/services/data-schema.ts';
import { nodeHistorySchema, serviceUsageSchema, usageSchema } from '../agent/usage.ts';
import {
  applyResponseSchema,
  clusterViewSchema,
  leaderStatsSchema,
  listSchema,
  liveResponseSchema,
  lossResponseSchema,
  membersResponseSchema,
  pauseResponseSchema,
  readyResponseSchema,
  revisionListSchema,
  transferResponseSchema,
} from './api.ts';
import { archiveCopiesSchema, archiveListSchema, archiveStatusSchema } from './archives.ts';
import { deployBodySchema, repositoryPlanSchema } from './deploy.ts';
import {
  inviteBodySchema,
  inviteResponseSchema,
  joinBodySchema,
  joinResponseSchema,
  lockBodySchema,
  newMachineSchema,
  offerBodySchema,
  renewBodySchema,
  renewResponseSchema,
  rotateBodySchema,
  securityResponseSchema,
} from './machines.ts';
import { drainBodySchema, labelsBodySchema } from './maintenance.ts';
import { addSchema } from './members.ts';
import { auditResponseSchema, operationSchema } from './operations.ts';
import { problemSchema } from './problem-schema.ts';
import { moveBodySchema, rebalanceResponseSchema } from './rebalance.ts';
import { runBodySchema } from './run-body.ts';
import { secretBodySchema } from './secrets.ts';
import {
  loginLinkSchema,
  newTokenSchema,
  sessionResponseSchema,
  tokenBodySchema,
  whoAmISchema,
} from './tokens.ts';

type ListName = `${keyof typeof objectSchemas}List`;

/** Of each kind of objects. */
function listSchemas(): Readonly<Record<ListName, z.ZodType>> {
  const entries = Object.entries(objectSchemas).map(([kind, schema]) => [`${kind}List`, listSchema(schema)]);
  return Object.fromEntries(entries) as Record<ListName, z.ZodType>;
}

/** Response bodies. */
const given = {
  ...objectSchemas,
  ...listSchemas(),
  ...mergeParts(features, 'responses'),
  RepositoryPlan: repositoryPlanSchema,
  ApplyAnswer: applyResponseSchema,
  LossAnswer: lossResponseSchema,
  RebalanceAnswer: rebalanceResponseSchema,
  RevisionList: revisionListSchema,
  LiveAnswer: liveResponseSchema,
  ReadyAnswer: readyResponseSchema,
  ClusterView: clusterViewSchema,
  LeaderStats: leaderStatsSchema,
  Usage: usageSchema,
  ServiceUsage: serviceUsageSchema,
  NodeHistory: nodeHistorySchema,
  MembersAnswer: membersResponseSchema,
  PauseAnswer: pauseResponseSchema,
  TransferAnswer: transferResponseSchema,
  SecurityAnswer: securityResponseSchema,
  InviteAnswer: inviteResponseSchema,
  JoinAnswer: joinResponseSchema,
  RenewAnswer: renewResponseSchema,
  ArchiveStatus: archiveStatusSchema,
  ArchiveList: archiveListSchema,
  ArchiveCopies: archiveCopiesSchema,
  Operation: operationSchema,
  AuditAnswer: auditResponseSchema,
  Problem: problemSchema,
  NewToken: newTokenSchema,
  WhoAmI: whoAmISchema,
  SessionAnswer: sessionResponseSchema,
  LoginLink: loginLinkSchema,
};

/** What a peer takes, as it is sent: before defaults are filled in. */
const taken = {
  Manifest: manifestSchema,
  Manifests: z
    .union([manifestSchema, z.array(manifestSchema).min(1)])
    .describe('one manifest, or several; in YAML also as several documents'),
  SettingBody: z.strictObject({
    data: z.string().describe(`the text; at most ${limits.settingBytesMax} bytes of UTF-8`),
  }),
  ScaleBody: z.strictObject({ replicas: z.int().min(0).max(limits.replicasMax) }),
  UndoBody: z.strictObject({
    revision: z
      .int()
      .min(1)
      .optional()
      .describe('a retained revision; absent: the one before the running revision'),
  }),
  RestartBody: z.strictObject({
    pull: z
      .boolean()
      .optional()
      .describe('Pull the tag of its image again, instead of running the pinned image.'),
  }),
  StopBody: z.strictObject({}),
  StartBody: z.strictObject({}),
  CordonBody: z.strictObject({}),
  DrainBody: drainBodySchema,
  RunBody: runBodySchema,
  MoveBody: moveBodySchema,
  UnbindBody: unbindBodySchema,
  LabelsBody: labelsBodySchema,
  RolloutBody: z.strictObject({
    action: z
      .enum(rolloutActions)
      .describe(
        'promote: continue without waiting for the canary; abort: roll back to the last complete revision; pause: stop replacing replicas; resume: continue',
      ),
  }),
  PromoteBody: z.strictObject({}),
  ...mergeParts(features, 'bodies'),
  DeployBody: deployBodySchema,
  SecretBody: secretBodySchema,
  TokenBody: tokenBodySchema,
  InviteBody: inviteBodySchema,
  JoinBody: joinBodySchema,
  RenewBody: renewBodySchema,
  RotateBody: rotateBodySchema,
  LockBody: lockBodySchema,
  OfferBody: offerBodySchema,
  NewMachine: newMachineSchema,
  AddPeerBody: addSchema,
  PauseBody: z.strictObject({ seconds: z.int().min(1).max(limits.pauseSecondsMax) }),
  TransferBody: z.strictObject({
    to: z.string().min(1).optional().describe('id of a voter; absent: the voter with the longest log'),
  }),
};

export type SchemaName = keyof typeof given | keyof typeof taken;

export type { JsonSchema };

/** The location of the schema `name` in the document. */
export const schemaPath = (name: string): string => `#/components/schemas/${name}`;

export function jsonSchemas(): Readonly<Record<SchemaName, JsonSchema>> {
  return { ...generated(given, 'output'), ...generated(taken, 'input') } as Record<SchemaName, JsonSchema>;
}

function generated(
  named: Readonly<Record<string, z.ZodType>>,
  io: 'input' | 'output',
): Record<string, JsonSchema> {
  const registry = z.registry<{ id: string }>();
  for (const [id, schema] of Object.entries(named)) registry.add(schema, { id });
  const { schemas } = z.toJSONSchema(registry, { io, uri: schemaPath, override: showPiped });
  return Object.fromEntries(Object.entries(schemas).map(([id, schema]) => [id, embeddable(schema)]));
}
