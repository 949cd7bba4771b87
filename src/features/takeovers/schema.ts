// The commands that record takeovers (src/model/takeover.ts).

import { commandSet, type FeatureModel } from '../../model/feature.ts';
import {
  signedTakeoverSchema,
  takeoverOfferSchema,
  takeoverReplySchema,
} from '../../model/takeover-schema.ts';
import type { SignedTakeover, Takeover } from '../../model/takeover.ts';

export type TakeoverCommand =
  /** This side begins with this takeover, or has prevailed with it. */
  | { readonly kind: 'takeover.record'; readonly signed: SignedTakeover }
  /** Ignored if this side has followed or overruled it, which a peer that lags may not know. */
  | { readonly kind: 'takeover.rival'; readonly rival: Takeover }
  | { readonly kind: 'takeover.return'; readonly peer: string; readonly step: 'gave-way' | 'rejoined' };

export const takeoverModel = {
  commands: commandSet<TakeoverCommand>({ 'takeover.record': 5, 'takeover.rival': 5, 'takeover.return': 5 }),
  bodies: { TakeoverOffer: takeoverOfferSchema },
  responses: { TakeoverReply: takeoverReplySchema, SignedTakeover: signedTakeoverSchema },
} satisfies FeatureModel;
