// When a certificate has to be replaced.

import { X509Certificate } from 'node:crypto';

/** Signed by the current authority, for these addresses, and not due. */
export function isGood(
  leaf: X509Certificate,
  now: {
    readonly signer: { readonly certificate: string };
    readonly addresses: readonly string[];
    readonly nowMs: number;
  },
): boolean {
  const isCurrent = leaf.verify(new X509Certificate(now.signer.certificate).publicKey);
  return isCurrent && !isDue(leaf, now.nowMs) && hasAddresses(leaf, now.addresses);
}

/**
 * After a third of its lifetime: so a machine that was off for weeks returns with one that is valid. Also when it is not valid yet, since
 * the clock of its issuer was wrong.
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
