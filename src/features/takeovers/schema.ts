// The commands that record takeovers (src/model/takeover.ts).

import { commandSet, type FeatureModel } from '../../model/feature.ts';
import {
  signedTakeoverSchema,
  takeoverOfferSchema,
  takeoverReplySchema,
} from '../../model/takeover-schema.ts';
import type { SignedTakeover, Takeover } from '../../model/takeover.ts';

export type TakeoverCommand =
  /** This side begins with this takeover, or has prevailed with it. `members`: the peers before it. */
  | {
      readonly kind: 'takeover.record';
      readonly signed: SignedTakeover;
      readonly members?: readonly { readonly name: string; readonly storeId: string }[];
    }
  /** Ignored if this side has followed or overruled it, which a peer that lags may not know. */
  | { readonly kind: 'takeover.rival'; readonly rival: Takeover }
  | {
      readonly kind: 'takeover.return';
      readonly peer: string;
      readonly step: 'gave-way' | 'refused' | 'rejoined';
    }
  /** `orion cluster remove` of a former peer, which is no member any more. */
  | { readonly kind: 'takeover.remove'; readonly peer: string };

export const takeoverModel = {
  commands: commandSet<TakeoverCommand>({
    'takeover.record': true,
    'takeover.rival': true,
    'takeover.return': true,
    'takeover.remove': true,
  }),
  bodies: { TakeoverOffer: takeoverOfferSchema },
  responses: { TakeoverReply: takeoverReplySchema, SignedTakeover: signedTakeoverSchema },
} satisfies FeatureModel;
