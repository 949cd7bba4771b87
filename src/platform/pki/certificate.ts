// Issues one certificate. The library costs 26 MB of memory, so peers load it in a separate process (issuing-main.ts).

import 'reflect-metadata';
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  Extension,
  KeyUsageFlags,
  KeyUsagesExtension,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
  X509CertificateGenerator,
} from '@peculiar/x509';
import { createPrivateKey, createPublicKey, type KeyObject, webcrypto } from 'node:crypto';
import type { CertificateOrder } from './issuing.ts';
import { constraintsOf } from './name-constraints.ts';

const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const;

/** PEM. */
export async function issueHere(order: CertificateOrder): Promise<string> {
  const issuer = order.issuer === undefined ? undefined : new X509Certificate(order.issuer);
  const publicKey = await publicKeyOf(createPublicKey(order.publicKey));
  const certificate = await X509CertificateGenerator.create({
    subject: `CN=${order.commonName}`,
    issuer: issuer?.subject ?? `CN=${order.commonName}`,
    notBefore: new Date(order.fromMs),
    notAfter: new Date(order.toMs),
    signingAlgorithm: algorithm,
    publicKey,
    signingKey: await privateKeyOf(createPrivateKey(order.signingKey)),
    extensions: [
      await SubjectKeyIdentifierExtension.create(publicKey),
      await AuthorityKeyIdentifierExtension.create(issuer ?? publicKey),
      ...(order.kind === 'authority' ? caExtensions(order) : leafExtensions(order)),
    ],
  });
  return certificate.toString('pem');
}

const caExtensions = ({ permitted }: CertificateOrder & { kind: 'authority' }): Extension[] => [
  new BasicConstraintsExtension(true, undefined, true),
  new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
  new Extension('2.5.29.30', true, constraintsOf(permitted)),
];

const leafExtensions = ({
  names,
  addresses,
  isForBrowsers,
}: CertificateOrder & { kind: 'leaf' }): Extension[] => [
  new BasicConstraintsExtension(false, undefined, true),
  new KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
  // Apple's systems refuse a server without this extension. Machines are also clients of each other.
  new ExtendedKeyUsageExtension([
    ExtendedKeyUsage.serverAuth,
    ...(isForBrowsers === true ? [] : [ExtendedKeyUsage.clientAuth]),
  ]),
  new SubjectAlternativeNameExtension([
    ...names.map((value) => ({ type: 'dns', value }) as const),
    ...addresses.map((value) => ({ type: 'ip', value }) as const),
  ]),
];

const publicKeyOf = (key: KeyObject): Promise<webcrypto.CryptoKey> =>
  webcrypto.subtle.importKey('jwk', key.export({ format: 'jwk' }), algorithm, true, ['verify']);

const privateKeyOf = (key: KeyObject): Promise<webcrypto.CryptoKey> =>
  webcrypto.subtle.importKey('jwk', key.export({ format: 'jwk' }), algorithm, false, ['sign']);
