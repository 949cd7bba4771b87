// The schemas of a port number, and of a published port in a stored service (published-ports.ts).

import { z } from 'zod';
import { canonicalAddress } from './listening-address.ts';

export const portSchema = z.int().min(1).max(65_535);

/** The number of ports in a range (port-ranges.ts). */
export const portCountSchema = z.int().min(2).max(65_535);

/** One row of `publish` in a stored service. At least one field is set. */
export const publishedPortSchema = z.strictObject({
  port: portSchema
    .optional()
    .describe('Port of every node that is forwarded to ready replicas. Absent: none.'),
  count: portCountSchema
    .optional()
    .describe('Number of consecutive ports that are published, from the first on. Absent: 1.'),
  protocol: z.literal('udp').optional().describe('Protocol of this port. Absent: TCP.'),
  address: z
    .string()
    .refine(
      (text) => canonicalAddress(text) !== undefined,
      'expected an IP address, such as 127.0.0.1 or "::1", without a port, brackets or a zone',
    )
    .optional()
    .describe('The only address at which nodes listen on the published port. Absent: all.'),
});
