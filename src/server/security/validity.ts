// When a certificate has to be replaced.

import { X509Certificate } from 'node:crypto';
import { rememberLast } from '../../lib/remember-last.ts';
import { signableBy } from '../../platform/pki/name-constraints.ts';

/** A peer checks its own certificate against the same CA every few seconds. */
const verifierOf = rememberLast((ca: string): ((leaf: X509Certificate) => boolean) => {
  const { publicKey } = new X509Certificate(ca);
  return rememberLast((leaf) => leaf.verify(publicKey));
});

/** Signed by the current CA, for these addresses, and not due for renewal. */
export function isGood(
  leaf: X509Certificate,
  now: {
    readonly signer: { readonly certificate: string };
    readonly addresses: readonly string[];
    readonly nowMs: number;
  },
): boolean {
  const isCurrent = verifierOf(now.signer.certificate)(leaf);
  return (
    isCurrent &&
    !isDue(leaf, now.nowMs) &&
    hasAddresses(leaf, signableBy(now.signer.certificate, now.addresses))
  );
}

/**
 * After a third of its lifetime, so that a machine that was off for weeks returns with a valid one. Also if
 * it is not valid yet, because the issuer's clock was wrong.
 */
function isDue({ validFrom, validTo }: X509Certificate, nowMs: number): boolean {
  const [fromMs, toMs] = [Date.parse(validFrom), Date.parse(validTo)];
  return nowMs < fromMs || nowMs - fromMs > (toMs - fromMs) / 3;
}

/** These and no others. */
function hasAddresses(leaf: X509Certificate, addresses: readonly string[]): boolean {
  const count = (leaf.subjectAltName ?? '').split('IP Address:').length - 1;
  return count === addresses.length && addresses.every((address) => leaf.checkIP(address) !== undefined);
}
