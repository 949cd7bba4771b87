// Every request and response body of the HTTP API as named JSON Schema (2020-12): the `components` of its OpenAPI
// document.
//
// J1. They are generated from the schemas that validate requests and define the response types. (Bodies with one field
//     are validated by hand, for speed; the fuzz test checks that their schemas here agree.)

import { z } from 'zod';
import { mergeParts } from '../../lib/merge-parts.ts';
import * as features from '../../model/features.ts';
import { embeddable, type JsonSchema, showPiped } from '../../model/json-schema.ts';
import { objectSchemas } from '../../model/objects.ts';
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
import { appListSchema, appViewSchema } from './apps.ts';
import { archiveCopiesSchema, archiveListSchema, archiveStatusSchema } from './archives.ts';
import { repositoryPlanSchema } from './deploy.ts';
import { ejectionSchema } from './ejection.ts';
import { isolationSchema } from './isolation.ts';
import {
  inviteResponseSchema,
  joinResponseSchema,
  renewResponseSchema,
  securityResponseSchema,
} from './machines.ts';
import { auditResponseSchema, operationSchema } from './operations.ts';
import { drainPlanSchema, movePlanSchema, protectionPlanSchema } from './plans.ts';
import { problemSchema } from './problem-schema.ts';
import { rebalanceResponseSchema } from './rebalance.ts';
import { type BodyName, bodySchemas } from './request-bodies.ts';
import { restrictionsSchema } from './restrictions.ts';
import {
  deviceListSchema,
  invitationLinkSchema,
  invitationSchema,
  loginLinkSchema,
  newTokenSchema,
  sessionResponseSchema,
  whoAmISchema,
} from './tokens.ts';

type ListName = `${keyof typeof objectSchemas}List`;

function listSchemas(): Readonly<Record<ListName, z.ZodType>> {
  const entries = Object.entries(objectSchemas).map(([kind, schema]) => [`${kind}List`, listSchema(schema)]);
  return Object.fromEntries(entries) as Record<ListName, z.ZodType>;
}

const responseSchemas = {
  ...objectSchemas,
  ...listSchemas(),
  ObjectList: listSchema(z.union(Object.values(objectSchemas))),
  ...mergeParts(features, 'responses'),
  RepositoryPlan: repositoryPlanSchema,
  ApplyAnswer: applyResponseSchema,
  App: appViewSchema,
  AppList: appListSchema,
  Isolation: isolationSchema,
  Ejection: ejectionSchema,
  LossAnswer: lossResponseSchema,
  RebalanceAnswer: rebalanceResponseSchema,
  DrainPlan: drainPlanSchema,
  MovePlan: movePlanSchema,
  ProtectionPlan: protectionPlanSchema,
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
  Restrictions: restrictionsSchema,
  WhoAmI: whoAmISchema,
  SessionAnswer: sessionResponseSchema,
  LoginLink: loginLinkSchema,
  DeviceList: deviceListSchema,
  Invitation: invitationSchema,
  InvitationLink: invitationLinkSchema,
};

export type SchemaName = keyof typeof responseSchemas | BodyName;

export type { JsonSchema };

/** The location of the schema `name` in the document. */
export const schemaPath = (name: string): string => `#/components/schemas/${name}`;

export function jsonSchemas(): Readonly<Record<SchemaName, JsonSchema>> {
  return { ...generated(responseSchemas, 'output'), ...generated(bodySchemas, 'input') } as Record<
    SchemaName,
    JsonSchema
  >;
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
