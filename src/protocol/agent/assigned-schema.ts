// A replica as the leader sends it to an agent, and the version of a set of them.

import { z } from 'zod';
import { attachmentSchema } from '../../model/network/segment-schema.ts';
import { workloadSchema } from '../../model/objects.ts';
import { composeServiceSchema } from '../../model/services/compose-row-schema.ts';
import { mountRulesSchema } from '../../model/services/container-schema.ts';
import { replicaDataSchema } from '../../model/services/data-schema.ts';
import { healthSchema } from '../../model/services/health.ts';
import { hooksSchema } from '../../model/services/hooks.ts';
import { imageIdSchema, replicaPinSchema, taggedSchema } from '../../model/services/image-pin.ts';
import { askedSiteSchema } from '../../model/services/site-schema.ts';
import { imageVariantSchema } from '../../model/services/stored-image.ts';
import { volumeClaimsSchema } from '../../model/services/volume-schema.ts';
import { rolloutKeepSchema } from '../../model/volumes/keep-schema.ts';

/** Orders assignment sets over recoveries (epoch), leaders (term) and changes (version, a log index). */
export const setVersionSchema = z.strictObject({
  epoch: z.int().min(0),
  term: z.int().min(0),
  version: z.int().min(0),
});

/** A secret as an agent keeps it: only a process that has the agent's key can open it (src/platform/pki/secrets.ts). */
export const deliveredSecretSchema = z.strictObject({
  version: z.string(),
  data: z.string(),
  key: z.string(),
});

export const assignedSchema = z.strictObject({
  assignmentId: z.string(),
  service: z.string(),
  index: z.int(),
  revision: z.int(),
  desired: z.enum(['running', 'stopped']),
  workload: workloadSchema,
  /** It may change while the replica runs. */
  health: healthSchema.optional(),
  onIsolation: z.literal('stop').optional(),
  /** It may change while the replica runs. */
  leaseSeconds: z.int().optional(),
  fence: z.int().optional(),
  hooks: hooksSchema.optional(),
  /** Those that the workload uses, by name. */
  secrets: z.record(z.string(), deliveredSecretSchema).optional(),
  /** Ids of the graphics processors that the replica has for itself. */
  gpus: z.array(z.string()).optional(),
  /** Where the services of `dependsOn` are reached, by name. */
  urls: z.record(z.string(), z.string()).optional(),
  /** The services that stop after it. Absent if its service is deleted. */
  dependencies: z.array(z.string()).optional(),
  /** Containers with a higher one start first. Absent if it is 0. */
  priority: z.number().optional(),
  /** Its service is in the row of shared networks, which may arrive later. */
  isShared: z.literal(true).optional(),
  /** No proxy may serve it by its labels (B1 of src/server/state/ambassadors.ts). */
  isUnlisted: z.literal(true).optional(),
  /** Its entry in the row of Compose services, which may arrive later. */
  compose: composeServiceSchema.optional(),
  /** Under strict isolation. It may change while the replica runs, which may restart it. */
  attachment: attachmentSchema.optional(),
  /** Of a container, from level 6. It may change while the replica runs, which restarts it if its file names other addresses. */
  site: askedSiteSchema.optional(),
  /** Of a process, from level 6 (src/server/state/app-users.ts). It may change while the replica runs, and applies from its next start. */
  user: z
    .strictObject({
      id: z.int(),
      app: z.string(),
      /** Those of its volumes that containers mount, too. */
      containerVolumes: z.array(z.string()),
      /** The app has run under an earlier level, so it may have files in the home of `--run-as`. */
      hadSharedUser: z.literal(true).optional(),
    })
    .optional(),
  /** Of a process, or a container of a preview. It may change while the replica runs. */
  access: z
    .strictObject({
      /** Their networks are its own. */
      apps: z.array(z.string()),
      /** The closed services that it may connect to. A preview may connect to no other service. */
      reaches: z.array(z.string()),
      isPreview: z.literal(true).optional(),
    })
    .optional(),
  buildFailure: z.string().optional(),
  /** It overrides `pin` and `workload.image`. */
  storedImage: imageVariantSchema.optional(),
  /** Left on this node by earlier replicas. If the workload uses it, it must exist. */
  knownData: replicaDataSchema.optional(),
  /** It may change until the replica starts. */
  volumes: volumeClaimsSchema,
  /** The leader responds with further `workload.volumes`, or removes this field. */
  asksForVolumes: z.literal(true).optional(),
  keep: rolloutKeepSchema.optional(),
  mountRules: mountRulesSchema.optional(),
  /** The image of its revision, once a replica has resolved the tag. */
  pin: replicaPinSchema.optional(),
  pullsImage: z.literal(true).optional(),
  /** It runs if the node cannot pull the tag. */
  fallbackImage: imageIdSchema.optional(),
  /** It has data, which may be newer than the image that has its tag on the node. */
  needsExactImage: z.literal(true).optional(),
  /** If a user has given the tag another image than this one, that runs in place of `pin`. */
  knownTag: taggedSchema.optional(),
  /** A later image has run on its data. It may be added and removed while the replica runs. */
  mustNotRestart: z.literal(true).optional(),
  /** Fetch and build, but do not start it. `gpus` comes with the release. */
  held: z.literal(true).optional(),
});
