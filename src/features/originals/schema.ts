// The command that records whether a node runs containers that an adopted app has replaced.

import { commandSet, type FeatureModel } from '../../model/feature.ts';
import type { Fenced } from '../../model/preconditions.ts';

export type OriginalCommand = Fenced & {
  readonly kind: 'node.originals';
  readonly node: string;
  /** Absent if none runs. */
  readonly message?: string;
};

export const originalModel = {
  commands: commandSet<OriginalCommand>({ 'node.originals': true }),
} satisfies FeatureModel;
