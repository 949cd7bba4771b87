// The bodies of `GET /api/rebalance` and `POST /api/services/NAME/move`.

import { z } from 'zod';

const plannedMove = z.strictObject({
  service: z.string().describe('Name of the service.'),
  index: z.int().min(0).describe('Replica index, from 0.'),
  assignment: z.string().describe('The assignment that is replaced.'),
  from: z.string().describe('Its node.'),
  to: z.string().describe('The node of its replacement.'),
  app: z.string().exactOptional().describe('Its app: all its replicas stop, and then start on that node.'),
});

export type PlannedMove = z.infer<typeof plannedMove>;

export const rebalanceResponseSchema = z.strictObject({
  moves: z
    .array(plannedMove)
    .readonly()
    .describe('In order: each assumes that the previous ones are complete. Empty if the nodes are balanced.'),
});

export type RebalanceResponse = z.infer<typeof rebalanceResponseSchema>;

export const moveBodySchema = z.strictObject({
  index: z.int().min(0).describe('Which replica, from 0.'),
  node: z.string().min(1).describe('Where the replacement starts.'),
});
