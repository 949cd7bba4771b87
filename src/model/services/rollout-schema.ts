// The schema of `rollout`. A stored policy holds only what differs from the defaults (rollout-policy.ts).

import { z } from 'zod';

const count = z.int().min(0).max(1_000);

const seconds = z.int().min(0).max(86_400);

export const rolloutPolicySchema = z.strictObject({
  strategy: z
    .enum(['rolling', 'recreate'])
    .optional()
    .describe(
      'rolling: replicas are replaced step by step; recreate: all old replicas stop before a new one starts.',
    ),
  surge: count
    .optional()
    .describe('New replicas that may run alongside the old ones that they replace; 1 if absent.'),
  unavailable: count
    .optional()
    .describe('Replicas that may be missing during the rollout: their old one stops first; 0 if absent.'),
  healthySeconds: seconds
    .optional()
    .describe('How long a new replica must be ready before its old one stops; 3 if absent.'),
  drainSeconds: z
    .int()
    .min(0)
    .max(3_600)
    .optional()
    .describe('How long open HTTP requests may delay the stop signal of a replica; 30 if absent.'),
  deadlineSeconds: seconds
    .min(1)
    .optional()
    .describe('Time without progress after which the rollout has failed; 300 if absent.'),
  onFailure: z
    .enum(['revert', 'stop'])
    .optional()
    .describe(
      'revert: back to the last healthy revision, the default with a ready check and for commits from git; stop: the default otherwise.',
    ),
  canary: z
    .strictObject({
      replicas: z.int().min(1).max(1_000).describe('How many replicas the new revision gets first.'),
      seconds: seconds
        .min(1)
        .optional()
        .describe('How long they must be ready before the rollout continues.'),
      manual: z.literal(true).optional().describe('The rollout waits for `orion rollout promote`.'),
    })
    .optional()
    .describe('Tries the new revision on a few replicas. Exactly one of `seconds` and `manual`.'),
});

export type RolloutPolicy = z.infer<typeof rolloutPolicySchema>;
