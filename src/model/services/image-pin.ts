// The image that a revision runs. Its first replica resolves the tag, and later ones run the same image wherever the tag points by then.

import { z } from 'zod';

export const imageDigestsMax = 4;

export const imageIdSchema = z.strictObject({
  id: z.string().max(160).describe('Id of the image at the container engine.'),
  digests: z
    .array(z.string().max(512))
    .max(imageDigestsMax)
    .describe(
      'REPOSITORY@DIGEST, by which a registry serves it. Empty for an image that exists only locally.',
    ),
});

export const replicaImageSchema = z.strictObject({
  ...imageIdSchema.shape,
  hasCheck: z.literal(true).optional().describe('It has a HEALTHCHECK that the service does not disable.'),
});

export const replicaPinSchema = z.strictObject({
  ...imageIdSchema.shape,
  hasRunHere: z
    .literal(true)
    .optional()
    .describe(
      'The node has run this id. Absent: it may have its own build of an image that no registry has.',
    ),
});

const leftUpdateSchema = z.strictObject({
  app: z.string().describe('Name of the app.'),
  service: z.string().describe('Name of the service.'),
  from: z.string().describe('The image that its file names.'),
  image: z.string().describe('The image that the update has chosen.'),
  pin: imageIdSchema.optional().describe('The exact image.'),
});

export const leftUpdatesSchema = z
  .array(leftUpdateSchema)
  .optional()
  .describe(
    'The updates of apps with data here, as of their last deletion. A service that is created again keeps its update.',
  );

export type LeftUpdate = z.infer<typeof leftUpdateSchema>;
export type ImageId = z.infer<typeof imageIdSchema>;
export type ReplicaImage = z.infer<typeof replicaImageSchema>;
export type ReplicaPin = z.infer<typeof replicaPinSchema>;

export interface RevisionPin extends ImageId {
  /** The id that each node has run, by node. Local builds differ between nodes, and so do architectures. */
  readonly nodes: Readonly<Record<string, string>>;
  /** It was taken over from an earlier revision, or from the record of a revision that was not pinned. */
  readonly isInherited?: true;
}

/** The digest, or else the id, shortened as Docker does. */
export function imageText({ id, digests }: ImageId): string {
  return (digests[0] ?? id).replace(/^.*@/, '').slice(0, 'sha256:'.length + 12);
}
