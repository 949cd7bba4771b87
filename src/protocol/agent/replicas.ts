// The messages about replicas: the desired state of a node, the status of each replica, hooks, and the images that are not needed.

import { z } from 'zod';
import { jobLimits } from '../../lib/limits.ts';
import { replicaReportShape } from '../../model/objects.ts';
import { hookEndSchema, hookRunSchema } from '../../model/services/hooks.ts';
import { taggedSchema } from '../../model/services/image-pin.ts';
import { siteReportSchema } from '../../model/services/site-schema.ts';
import { assignedSchema } from './assigned-schema.ts';
import { agentMessage } from './declare.ts';

/** In base64. An agent sends one byte more than the limit to show that an output exceeds it. */
export const outputCharsMax = 4 * Math.ceil((jobLimits.outputBytesMax + 1) / 3);

/** The number of images in one `images.ask` or `images.askSpare`. */
export const askedImagesMax = 128;

/** The number of services in one `isolation`. */
export const isolatedServicesMax = 128;

/** An image on a node, with its tags and digests (`fullImageName`). */
const namedImageSchema = z.strictObject({ id: z.string(), names: z.array(z.string()) });

export type NamedImage = z.infer<typeof namedImageSchema>;

export const replicaReports = [
  agentMessage({
    type: 'status',
    body: {
      assignmentId: z.string(),
      ...replicaReportShape,
      reason: z.string().max(64).optional(),
      message: z.string().max(4_096).optional(),
      output: z.base64().max(outputCharsMax).optional(),
      tagged: taggedSchema.optional(),
      site: siteReportSchema.optional(),
    },
  }),
  /** A hook has ended in the environment of this assignment. */
  agentMessage({
    type: 'hook.end',
    body: {
      service: z.string(),
      assignmentId: z.string(),
      /** Which run the leader asked for; absent: `beforeStart`, which is reported once. */
      run: z.string().optional(),
      end: hookEndSchema,
    },
  }),
  /** Replicas of these services were stopped because their lease had expired. It is repeated until `isolation.recorded`. */
  agentMessage({
    type: 'isolation',
    body: { id: z.string().max(64), services: z.array(z.string().max(128)).max(isolatedServicesMax) },
  }),
  /** The agent has pulled these images, and would remove them. */
  agentMessage({
    type: 'images.ask',
    body: { images: z.array(namedImageSchema).max(askedImagesMax) },
  }),
  /** The same while their disk is nearly full, so that images of earlier revisions may go, too. */
  agentMessage({
    type: 'images.askSpare',
    body: { id: z.int(), images: z.array(namedImageSchema).max(askedImagesMax) },
  }),
] as const;

export const replicaOrders = [
  agentMessage({
    type: 'assignments',
    body: {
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
    },
  }),
  /** It is repeated on each connection, until the end of the run is known. */
  agentMessage({
    type: 'hook.run',
    body: {
      service: z.string(),
      assignmentId: z.string(),
      run: hookRunSchema.omit({ node: true, assignment: true }),
    },
  }),
  agentMessage({ type: 'isolation.recorded', body: { id: z.string() } }),
  /** Response to `images.ask`, unless the cluster needs them all. */
  agentMessage({ type: 'images.unused', body: { ids: z.array(z.string()) } }),
  /** Response to each `images.askSpare`, with its `id`. */
  agentMessage({
    type: 'images.spare',
    body: { id: z.int(), ids: z.array(z.string()) },
  }),
] as const;
