// The command that records whether a node has fetched the image of a service.

import { commandSet, type FeatureModel } from '../../model/feature.ts';
import type { Fenced } from '../../model/preconditions.ts';

export interface PrefetchCommand extends Fenced {
  readonly kind: 'service.prefetched';
  readonly name: string;
  readonly revision: number;
  /** Its id. */
  readonly image: string;
  readonly node: string;
  readonly error?: string;
}

export const prefetchModel = {
  commands: commandSet<PrefetchCommand>({ 'service.prefetched': true }),
} satisfies FeatureModel;
