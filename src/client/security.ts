// Parses the client's `ca` option.

import type { Security } from '../lib/endpoint.ts';
import { OrionError } from '../lib/errors.ts';

const certificates = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
const sha256 = /^[0-9a-f]{64}$/;

/** `ca`: see `ConnectionOptions`; undefined for none. Throws USAGE. */
export function securityOf(ca: string | undefined): Security | undefined {
  if (ca === undefined) return undefined;
  const pem = ca.match(certificates);
  if (pem !== null) return { authorities: pem };
  const hash = ca.trim().replaceAll(':', '').toLowerCase();
  if (sha256.test(hash)) return { authorities: [hash] };
  throw new OrionError('USAGE', 'The cluster CA must be a certificate in PEM format, or its SHA-256 in hex.');
}
