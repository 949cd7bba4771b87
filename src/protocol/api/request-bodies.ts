// The request bodies of the HTTP API, by their names in its OpenAPI document. The entry of a route names one, and its handler gets it parsed.
// The responses are in json-schemas.ts, which a peer loads only for that document.

import { z } from 'zod';
import { limits } from '../../lib/limits.ts';
import { mergeParts } from '../../lib/merge-parts.ts';
import { rolloutActions } from '../../model/command.ts';
import * as features from '../../model/features.ts';
import { manifestSchema } from '../../model/manifest/schema.ts';
import { unbindBodySchema } from '../../model/services/data-schema.ts';
import { deployBodySchema } from './deploy.ts';
import {
  inviteBodySchema,
  joinBodySchema,
  lockBodySchema,
  newMachineSchema,
  offerBodySchema,
  renewBodySchema,
  rotateBodySchema,
} from './machines.ts';
import { drainBodySchema, labelsBodySchema } from './maintenance.ts';
import { addSchema } from './members.ts';
import { drainPlanBodySchema, movePlanBodySchema, protectionPlanBodySchema } from './plans.ts';
import { moveBodySchema } from './rebalance.ts';
import { runBodySchema } from './run-body.ts';
import { secretBodySchema, stagedSchema } from './secrets.ts';
import {
  acceptInvitationBodySchema,
  invitationBodySchema,
  invitationCodeBodySchema,
  tokenBodySchema,
} from './tokens.ts';

const undoneRevision = z
  .int()
  .min(1)
  .optional()
  .describe('a retained revision; absent: the one before the running revision');

export const bodySchemas = {
  Manifest: manifestSchema,
  Manifests: z
    .union([manifestSchema, z.array(manifestSchema).min(1)])
    .describe('one manifest, or several; in YAML also as several documents'),
  SettingBody: z.strictObject({
    data: z.string().describe(`the text; at most ${limits.settingBytesMax} bytes of UTF-8`),
    staged: stagedSchema,
  }),
  ScaleBody: z.strictObject({ replicas: z.int().min(0).max(limits.replicasMax) }),
  UndoBody: z.strictObject({
    revision: undoneRevision,
    keepData: z
      .boolean()
      .optional()
      .describe(
        'Starts the earlier version on the present data. Needed if the images differ, and the app has data.',
      ),
  }),
  DataUndoBody: z.strictObject({ revision: undoneRevision }),
  RestartBody: z.strictObject({
    pull: z
      .boolean()
      .optional()
      .describe('Pull the tag of its image again, instead of running the pinned image.'),
  }),
  ProtectBody: z.strictObject({}),
  StopBody: z.strictObject({}),
  AppStopBody: z.strictObject({
    eject: z
      .boolean()
      .optional()
      .describe('Also remove its containers, so that Compose can use their names until the app is started.'),
    ejecting: z
      .boolean()
      .optional()
      .describe('It stops for an ejection, which counts as unfinished until the next stop or start.'),
  }),
  StartBody: z.strictObject({}),
  CordonBody: z.strictObject({}),
  DrainBody: drainBodySchema,
  DrainPlanBody: drainPlanBodySchema,
  MovePlanBody: movePlanBodySchema,
  ProtectionPlanBody: protectionPlanBodySchema,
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
  InvitationBody: invitationBodySchema,
  InvitationCodeBody: invitationCodeBodySchema,
  AcceptInvitationBody: acceptInvitationBodySchema,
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

export type BodyName = keyof typeof bodySchemas;
