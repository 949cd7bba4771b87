// An image that the cluster stores: its config and its uncompressed layers, each an archive on a majority of the peers.

import { z } from 'zod';
import { portSchema } from '../network/published-port-schema.ts';
import { archiveDigestSchema } from './source-schema.ts';

/** The limit of Docker's overlay driver. */
const layersMax = 128;
export const imageConfigBytesMax = 4 * 1024 * 1024;

const blobSchema = z.strictObject({
  digest: archiveDigestSchema.describe('Digest of the archive.'),
  bytes: z.int().min(0).describe('Its size, uncompressed.'),
});

export const storedImageSchema = z.strictObject({
  arch: z
    .string()
    .regex(/^[a-z0-9]{1,32}$/, 'expected an architecture, such as x64 or arm64')
    .describe('CPU architecture, as nodes report it: x64, arm64 and so on.'),
  config: blobSchema
    .extend({ bytes: z.int().min(1).max(imageConfigBytesMax).describe('Its size.') })
    .describe('The configuration. Its digest is the id of the image.'),
  layers: z.array(blobSchema).max(layersMax).describe('The layers, from the bottom up.'),
  port: portSchema.optional().describe('The lowest TCP port that it exposes.'),
});

export type StoredImage = z.infer<typeof storedImageSchema>;
export type ImageBlob = z.infer<typeof blobSchema>;

export const blobsOf = ({ config, layers }: StoredImage): readonly ImageBlob[] => [...layers, config];

/** Its name in the engine of a node. No registry can have this host, and the name of the push would shadow the node's own images. */
export const engineNameOf = ({ config }: StoredImage): string =>
  `orion.invalid/stored-image:${config.digest.slice('sha256:'.length)}`;

const byDeveloper = z
  .literal(true)
  .optional()
  .describe(
    'It was pushed with the role developer, or built on what developers can supply. Privileged services and jobs cannot use it.',
  );

export const imageVariantSchema = z.strictObject({
  ...storedImageSchema.shape,
  builtOn: z.string().optional().describe('The node that built it.'),
  byDeveloper,
});

export type ImageVariant = z.infer<typeof imageVariantSchema>;

export const pushedImageSchema = z
  .strictObject({
    architectures: z.array(z.string()).describe('Only nodes with one of these can run it.'),
    byDeveloper,
  })
  .optional()
  .describe('Present if its image comes from `orion image push` instead of a registry.');
