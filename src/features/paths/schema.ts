// The command that records which paths nodes have (src/model/scheduling/paths.ts).

import { commandSet, type FeatureModel } from '../../model/feature.ts';
import type { Fenced } from '../../model/preconditions.ts';
import type { PathState, RequiredPath } from '../../model/scheduling/path-schema.ts';

export type PathCommand = Fenced & {
  readonly kind: 'node.paths';
  readonly paths: readonly RequiredPath[];
  /** The states are in the order of `paths`, and replace all that a node has reported before. */
  readonly reports: readonly { readonly node: string; readonly states: readonly PathState[] }[];
};

export const pathModel = {
  commands: commandSet<PathCommand>({ 'node.paths': true }),
} satisfies FeatureModel;
