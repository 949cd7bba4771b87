// The command that records that a node has stopped replicas because their lease had expired.

import { commandSet, type FeatureModel } from '../../model/feature.ts';
import type { Fenced } from '../../model/preconditions.ts';

/** A repetition with the same `id` changes nothing. */
export type IsolationCommand = Fenced & {
  readonly kind: 'node.isolated';
  readonly node: string;
  readonly id: string;
  readonly services: readonly string[];
};

export const isolationStopModel = {
  commands: commandSet<IsolationCommand>({ 'node.isolated': true }),
} satisfies FeatureModel;
