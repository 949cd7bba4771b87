// The image that a revision runs. Its first replica resolves the tag, and later ones run the same image wherever the tag points by then.
//
// A tag counts as moved only if a user moved it after the service came to the node, and after its last undo. With `pull: always`, a
// restarting replica pulls at most once an hour. After a failed pull, the node's tag runs only if no registry serves it and its image
// is newer than the last one.
//
// Hooks run the image of their replica. A job or a new member of an app runs the image of the service that names the same one. Any
// other job in an app, or with mounts, keeps the image of its last run. Replicas that start at the same time each resolve the tag on
// their own node. A pruned local build needs `orion restart --pull`.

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

/** The id of the image that has a tag on a node. Empty if none has. */
export const taggedSchema = z.string().max(160);

export const lastImageSchema = z
  .strictObject({
    name: z.string().describe('Its name in the manifest.'),
    ...imageIdSchema.shape,
    node: z.string().describe('The node that ran it.'),
    tagged: taggedSchema.describe('Id of the image that had this name on that node. Empty: none.'),
  })
  .optional()
  .describe(
    'The image of its last attempt, if its app or its data ties it to a node. The next one runs it, too.',
  );

const leftUpdateSchema = z.strictObject({
  app: z.string().describe('Name of the app.'),
  service: z.string().describe('Name of the service.'),
  from: z.string().describe('The image that its file names.'),
  via: z.array(z.string()).optional().describe('The images of the updates between `from` and `image`.'),
  image: z.string().describe('The image that it ran, which an update may have chosen.'),
  pin: imageIdSchema.optional().describe('The exact image.'),
  tags: z
    .record(z.string(), taggedSchema)
    .optional()
    .describe('By node: id of the image that had the tag there. Empty: none.'),
});

export const leftUpdatesSchema = z
  .array(leftUpdateSchema)
  .optional()
  .describe(
    'The images of apps with data here, as of their last deletion. A service that is created again keeps its image.',
  );

export type LeftUpdate = z.infer<typeof leftUpdateSchema>;
export type ImageId = z.infer<typeof imageIdSchema>;
export type ReplicaImage = z.infer<typeof replicaImageSchema>;
export type ReplicaPin = z.infer<typeof replicaPinSchema>;

export interface RevisionPin extends ImageId {
  /** The id that each node has run, by node. Local builds differ between nodes, and so do architectures. */
  readonly nodes: Readonly<Record<string, string>>;
  /** By node: the id that had the tag when the service arrived there, or an empty string. */
  readonly tags?: Readonly<Record<string, string>>;
  /** It was taken over from an earlier revision, or from the record of a revision that was not pinned. */
  readonly isInherited?: true;
}

/** The digest, or else the id, shortened as Docker does. */
export function imageText({ id, digests }: ImageId): string {
  return (digests[0] ?? id).replace(/^.*@/, '').slice(0, 'sha256:'.length + 12);
}
