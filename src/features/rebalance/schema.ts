// A rebalance that the cluster carries out: the moves that a user has confirmed, one at a time.
//
// B1. It makes no move that was not confirmed. One whose replica has left its node meanwhile is skipped.
// B2. A move is complete when the old replica is gone. If it is refused, or its replacement fails, the rest is given up.
// B3. Its end is an event, so that a user who has not watched can read it later.

import { z } from 'zod';
import { commandSet, type FeatureModel } from '../../model/feature.ts';
import { nameSchema } from '../../model/name-schema.ts';
import type { Fenced } from '../../model/preconditions.ts';

const movesMax = 1_000;

const rebalanceBodySchema = z.strictObject({
  moves: z
    .array(
      z.object({
        service: nameSchema.describe('Name of the service.'),
        index: z.int().min(0).describe('Replica index, from 0.'),
        from: nameSchema.describe('Its node.'),
        to: nameSchema.describe('The node of its replacement.'),
      }),
    )
    .min(1)
    .max(movesMax)
    .readonly()
    .describe('In order, such as the `moves` of the plan.'),
});

export type RebalanceBody = z.infer<typeof rebalanceBodySchema>;

/** Refused unless the first move of the queue leaves `node`, and that has this version. */
type Step = Fenced & { readonly node: string; readonly resourceVersion: string };

export type RebalanceCommand =
  | ({ readonly kind: 'rebalance.start' } & RebalanceBody)
  | { readonly kind: 'rebalance.stop' }
  | ({ readonly kind: 'rebalance.beginMove' } & Step)
  | ({ readonly kind: 'rebalance.endMove'; readonly error?: string } & Step);

export const rebalanceModel = {
  commands: commandSet<RebalanceCommand>({
    'rebalance.start': true,
    'rebalance.stop': true,
    'rebalance.beginMove': true,
    'rebalance.endMove': true,
  }),
  bodies: { RebalanceBody: rebalanceBodySchema },
  refusals: {
    'rebalance-running': () => 'A rebalance is running: wait for its end, or stop it.',
  },
} satisfies FeatureModel;
