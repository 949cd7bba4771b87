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

const dataMove = z.strictObject({
  kind: z
    .enum(['volume', 'copy'])
    .describe('volume: the data moves with its services; copy: only a copy moves.'),
  volume: z.string().describe('One of the volumes that move together.'),
  services: z.array(z.string()).readonly().describe('The running services that need them.'),
  from: z.string().describe('The node that gives them up.'),
  to: z.string().describe('The node that gets them.'),
  sendBytes: z.number().describe('The size of those of which that node has no files yet.'),
});

export type DataMove = z.infer<typeof dataMove>;

export const rebalanceResponseSchema = z.strictObject({
  moves: z
    .array(plannedMove)
    .readonly()
    .describe(
      'In order: each assumes that the previous ones are complete. Empty if no replica without data has to move.',
    ),
  dataMoves: z
    .array(dataMove)
    .readonly()
    .exactOptional()
    .describe('In order, after `moves`; each is a request to move a volume. Absent: none.'),
  staying: z
    .array(
      z.strictObject({
        volume: z.string().describe('Name of the volume.'),
        reason: z.string().describe('Why it stays.'),
      }),
    )
    .readonly()
    .exactOptional()
    .describe('The volumes that cannot move home, or to an emptier node, now. Absent: none.'),
});

export type RebalanceResponse = z.infer<typeof rebalanceResponseSchema>;

export type DataPlan = Omit<RebalanceResponse, 'moves'>;

export const moveBodySchema = z.strictObject({
  index: z.int().min(0).describe('Which replica, from 0.'),
  node: z.string().min(1).describe('Where the replacement starts.'),
});
