// The command that records which named files a node has.

import { commandSet, type FeatureModel } from '../../model/feature.ts';
import type { Fenced } from '../../model/preconditions.ts';

export type NamedFileCommand = Fenced & {
  readonly kind: 'node.files';
  readonly node: string;
  /** Digests, sorted. */
  readonly files: readonly string[];
};

export const namedFileModel = {
  commands: commandSet<NamedFileCommand>({ 'node.files': 3 }),
} satisfies FeatureModel;
