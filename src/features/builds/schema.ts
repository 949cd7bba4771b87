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
        /** It may contain images or cached layers of developers. */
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
    'build.assign': true,
    'build.complete': true,
    'build.fail': true,
    'build.prune': true,
  }),
} satisfies FeatureModel;
