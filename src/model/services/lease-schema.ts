// What the rows of replicas and nodes record about leases (leases.ts).

import { z } from 'zod';
import { timestampSchema } from '../metadata.ts';

export const leaseShape = {
  leaseSeconds: z
    .int()
    .optional()
    .describe('Its node ends its programs within this time of losing contact. Absent: within 10 s.'),
  formerLeaseSeconds: z
    .int()
    .optional()
    .describe('A longer lease, which counts until the node has acknowledged the shorter one.'),
  shareLease: z
    .enum(['none', 'offered', 'held'])
    .optional()
    .describe(
      'It is the only writer of a share. held: its node ends it after losing contact. Otherwise its successor waits for that node.',
    ),
};

export const nodeLeaseShape = {
  leases: z
    .array(
      z.strictObject({
        replica: z.string().describe('The name of its assignment.'),
        service: z.string().describe('Its service, or `job/NAME`.'),
        index: z.int().describe('Which replica it is.'),
        app: z.string().optional().describe('Its app.'),
        volumes: z.array(z.string()).describe('The volumes that it mounts.'),
        shares: z
          .array(z.string())
          .optional()
          .describe('The shares that it alone writes to, and its addresses in LANs.'),
        seconds: z.int().optional().describe('The length of its lease. Absent: nothing ends it.'),
        since: z.int().describe('The index of the log entry that marked the node down.'),
      }),
    )
    .optional()
    .describe('Lost replicas that may still run here. Their successors on other nodes wait.'),
  isolations: z
    .array(
      z.strictObject({
        id: z.string().describe('Identifies the report of its agent.'),
        at: timestampSchema.describe('When it was reported.'),
      }),
    )
    .optional()
    .describe('The last two times that it stopped replicas because their lease had expired, oldest first.'),
};
