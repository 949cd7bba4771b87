// The commands that record the builders and results of Dockerfile builds.

import type { Fenced } from '../../model/command.ts';
import { commandSet, type FeatureModel } from '../../model/feature.ts';
import type { StoredImage } from '../../model/services/stored-image.ts';

interface OfBuild {
  /** Name of the `Image`. */
  readonly image: string;
  readonly arch: string;
  /** The builder. */
  readonly node: string;
}

export type BuildCommand = Fenced &
  /** Lets the builder download the source and the base images. */
  (
    | (OfBuild & { readonly kind: 'build.assign' })
    | (OfBuild & { readonly kind: 'build.complete'; readonly stored: StoredImage })
    | (OfBuild & { readonly kind: 'build.fail'; readonly message: string })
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
