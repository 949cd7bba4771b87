// The call with which the leader finds the nodes that have an image that no registry serves.

import { z } from 'zod';
import { agentCall } from './declare.ts';

export const soughtImagesMax = 256;

const imagesSchema = z.array(z.string()).max(soughtImagesMax);

/** Asks which of these images the engine of a node has. The names are those of manifests. */
export const findImages = agentCall({
  request: 'images.find',
  response: 'images.found',
  capability: 'level4',
  body: { images: imagesSchema },
  result: { images: imagesSchema },
  timeoutMs: 3_000,
});
