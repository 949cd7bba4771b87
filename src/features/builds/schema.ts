// The commands that record the builders and results of Dockerfile builds.

import { commandSet, type FeatureModel } from '../../model/feature.ts';
import type { Fenced } from '../../model/preconditions.ts';
import type { StoredImage } from '../../model/services/stored-image.ts';

interface OfBuild {
  /** Name of the `Image`. */
  readonly image: string;
  readonly arch: string;
  /** The builder. */
  readonly node: string;
}

export type BuildCommand = Fenced &
  (
    | (OfBuild & {
        readonly kind: 'build.complete';
        readonly stored: StoredImage;
        /** From level 4 on: it may contain images or cached layers of developers. */
        readonly byDeveloper?: true;
      })
    | (OfBuild & { readonly kind: 'build.fail'; readonly message: string })
    /** Lets the builder download the source and the base images. */
    | (OfBuild & { readonly kind: 'build.assign' })
    /** Deletes the built images that nothing names. */
    | { readonly kind: 'build.prune' }
  );

export const buildModel = {
  commands: commandSet<BuildCommand>({
    'build.assign': 4,
    'build.complete': 3,
    'build.fail': 3,
    'build.prune': 3,
  }),
} satisfies FeatureModel;
