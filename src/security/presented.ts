// What the other side of a TLS connection presented in its handshake, which proved that it has the key.

import type { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import type { Presented } from './trust.ts';

/** Certificates of authorities that are looked at; others are passed over. */
const authoritiesMax = 8;

/** Undefined: no certificate. */
export function presentedBy(socket: TLSSocket): Presented | undefined {
  const leaf = socket.getPeerX509Certificate();
  if (leaf === undefined) return undefined;
  const authorities: X509Certificate[] = [];
  for (let next = leaf.issuerCertificate; next !== undefined; next = next.issuerCertificate) {
    if (authorities.length === authoritiesMax) break;
    authorities.push(next);
  }
  return { leaf, authorities };
}
