// The command that records whether the disk of a node is full. Such a node gets no new work (src/model/scheduling/fit.ts).

import { commandSet, type FeatureModel } from '../../model/feature.ts';
import type { Fenced } from '../../model/preconditions.ts';

/** Without `problem`, the disk has space again. */
export type DiskCommand = Fenced & {
  readonly kind: 'node.disk';
  readonly node: string;
  readonly problem?: string;
};

export const diskSpaceModel = {
  commands: commandSet<DiskCommand>({ 'node.disk': true }),
} satisfies FeatureModel;
