// The calls about images that no replica of a node uses yet.

import { z } from 'zod';
import { imageVariantSchema } from '../../model/services/stored-image.ts';
import { assignedSchema } from './assigned-schema.ts';
import { agentCall, agentMessage } from './declare.ts';

export const soughtImagesMax = 256;

const imagesSchema = z.array(z.string()).max(soughtImagesMax);

/** Asks which of these images the engine of a node has. The names are those of manifests. */
export const findImages = agentCall({
  request: 'images.find',
  response: 'images.found',
  body: { images: imagesSchema },
  result: { images: imagesSchema },
  timeoutMs: 3_000,
});

/** Brings the image of `replica` to a node, if that has the space. Nothing starts. `isNeeded`: it will run there, so less must stay free. */
export const prefetchImage = agentCall({
  request: 'images.prefetch',
  response: 'images.prefetched',
  body: { replica: assignedSchema, isNeeded: z.boolean().optional() },
  // `isInconclusive`: the engine did not respond, so the node may have the image despite the error.
  result: { error: z.string().optional(), isInconclusive: z.boolean().optional() },
  timeoutMs: 2 * 3_600_000,
});

const exportedImageSchema = z.strictObject({
  id: z.string(),
  /** Its name in the export. */
  tag: z.string(),
  /** If a registry serves this name, the export is empty. */
  served: z.string().optional(),
  /** Present if the cluster stores it. */
  stored: imageVariantSchema.optional(),
});

export type ExportedImage = z.infer<typeof exportedImageSchema>;

/** It works like `tunnel`, for the export of an image. */
export const exportImageOrder = agentMessage({
  type: 'images.export',
  body: { id: z.string().max(64), image: exportedImageSchema },
});
