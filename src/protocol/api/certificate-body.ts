// A certificate as it is set.

import { z } from 'zod';
import { limits } from '../../lib/limits.ts';

const pemSchema = z.string().max(limits.certificateTextMax, {
  message: `at most ${limits.certificateTextMax} characters`,
});

/** `PUT /api/certificates/NAME`. */
export const certificateBodySchema = z.strictObject({
  chain: pemSchema.describe('PEM: the certificate, and those that signed it, in any order'),
  key: pemSchema.describe('PEM: its private key, without a passphrase; the peer encrypts it at once'),
});
export type CertificateBody = z.infer<typeof certificateBodySchema>;
