// The CAs that other programs on this machine trust. Node has a list of its own, which lacks those that an administrator has added.

import { existsSync, readFileSync } from 'node:fs';
import * as tls from 'node:tls';

const systemBundles = ['/etc/ssl/certs/ca-certificates.crt', '/etc/pki/tls/certs/ca-bundle.crt'];

/** The CAs of the system, or else Node's, and `ca`. All are PEM. */
export function trustedCertificates(ca: string | undefined): string[] {
  const bundle = systemBundles.find(existsSync);
  return [
    ...(bundle === undefined ? tls.rootCertificates : [readFileSync(bundle, 'utf8')]),
    ...(ca === undefined ? [] : [ca]),
  ];
}
