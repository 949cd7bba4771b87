// What the other side of a TLS connection presented in its handshake, which proved that it has the key.

import type { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import { limits } from '../../lib/limits.ts';
import type { Presented } from './trust.ts';

/** CA certificates that are read: a self-signed and a cross-signed one for each generation. */
const casMax = 2 * limits.clusterSecretsMax;

/** Undefined: no certificate. */
export function presentedBy(socket: TLSSocket): Presented | undefined {
  const leaf = socket.getPeerX509Certificate();
  if (leaf === undefined) return undefined;
  const authorities: X509Certificate[] = [];
  for (let next = leaf.issuerCertificate; next !== undefined; next = next.issuerCertificate) {
    if (authorities.length === casMax) break;
    authorities.push(next);
  }
  return { leaf, authorities };
}
