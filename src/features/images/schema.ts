// The kind Image: a container image that the peers store, pushed by a user or built from a Dockerfile.

import { z } from 'zod';
import { commandSet, type FeatureModel } from '../../model/feature.ts';
import { objectHead } from '../../model/metadata.ts';
import type { Preconditions } from '../../model/preconditions.ts';
import {
  type ImageVariant,
  imageVariantSchema,
  storedImageSchema,
} from '../../model/services/stored-image.ts';
import { imageLimits } from './limits.ts';

export const imagePushSchema = z.strictObject({
  reference: z
    .string()
    .max(imageLimits.referenceCharsMax)
    .regex(
      /^(?:\w[\w.-]*(?::\d+)?\/)?[a-z0-9]+(?:[._/-]+[a-z0-9]+)*(?::\w[\w.-]{0,127})?$/,
      'expected NAME or NAME:TAG, such as shop:2',
    )
    .refine((reference) => !reference.startsWith('sha256:'), 'expected a name, not the id of an image')
    .describe('The name that services use in `image`.'),
  image: storedImageSchema.describe('Its archives.'),
});

const imageSchema = z.strictObject({
  ...objectHead('Image', '`name` follows from the reference, or from the inputs of the build.'),
  spec: z
    .strictObject({
      reference: z
        .string()
        .optional()
        .describe(
          'NAME:TAG, without `localhost/` or `docker.io/`. Absent: it was built from a `dockerfile`.',
        ),
      variants: z.array(imageVariantSchema).describe('One for each architecture.'),
    })
    .describe('Its name and its archives.'),
  status: z.strictObject({}).describe('Empty.'),
});

export type ImageCommand =
  | ({
      readonly kind: 'image.push';
      readonly reference: string;
      readonly variant: ImageVariant;
    } & Preconditions)
  | ({ readonly kind: 'image.delete'; readonly name: string } & Preconditions);

export const imageModel = {
  commands: commandSet<ImageCommand>({ 'image.push': true, 'image.delete': true }),
  objects: { Image: imageSchema },
  bodies: { ImagePush: imagePushSchema },
  refusals: {
    'too-many-architectures': (max: number) => `An image has at most ${max} architectures: delete it first.`,
    'too-many-images': (max: number) => `A cluster stores at most ${max} pushed images: delete unused ones.`,
    'image-built': (name: string) =>
      `The image "${name}" was built from a Dockerfile, and is deleted with the last revision or job that uses it.`,
  },
} satisfies FeatureModel;
