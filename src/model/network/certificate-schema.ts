// The schema of a certificate for hosts of routes. The private key is a secret of the cluster (network.ts, `certificateSecret`).

import { z } from 'zod';
import { networkRowSchemas } from './network-rows.ts';

export const certificateSpecSchema = z.strictObject({
  hosts: z.array(z.string()).min(1).describe('Host names, as shop.example.org or *.example.org.'),
  issuer: z
    .enum(['acme', 'local', 'file'])
    .describe(
      'acme: a public authority signs it; local: the cluster does, for names in a private network; file: somebody brought it.',
    ),
});

export const certificateStatusShape = {
  chain: networkRowSchemas.certificate.shape.chain.describe(
    'PEM, its own certificate first. Absent: none yet.',
  ),
  notBefore: z.iso.datetime().optional().describe('Since when it is valid.'),
  notAfter: z.iso.datetime().optional().describe('Until when it is valid.'),
  challenges: networkRowSchemas.certificate.shape.challenges.describe(
    'What the authority asks for right now. Absent: nothing.',
  ),
  record: z
    .string()
    .optional()
    .describe('Text of the DNS record that the authority asks for right now. Absent: none.'),
  attempts: z.int().min(0).optional().describe('Orders that failed since the last success.'),
  retryAt: z.iso
    .datetime()
    .optional()
    .describe('When the next order follows. Absent: when the certificate is due.'),
  unusedSince: z.iso
    .datetime()
    .optional()
    .describe('When the last route with `tls: auto` for its host went. Absent: there is one.'),
};

/** Condition of a certificate that the cluster gets itself: whether the last order came to a good end. */
export const orderedType = 'Ordered';
