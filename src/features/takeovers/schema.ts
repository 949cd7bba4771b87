// The commands that record takeovers (src/model/takeover.ts).

import { commandSet, type FeatureModel } from '../../model/feature.ts';
import type { SignedTakeover } from '../../model/takeover.ts';

export type TakeoverCommand =
  /** This side begins with this takeover, or has prevailed with it. */
  { readonly kind: 'takeover.record'; readonly signed: SignedTakeover };

export const takeoverModel = {
  commands: commandSet<TakeoverCommand>({ 'takeover.record': 5 }),
} satisfies FeatureModel;
