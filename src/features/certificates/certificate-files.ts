// Parses an uploaded certificate and its private key in the common formats, and rejects those that browsers would warn about.

import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { isIPv6, SocketAddress } from 'node:net';
import * as tls from 'node:tls';
import { messageOf, OrionError } from '../../lib/errors.ts';
import type { CertificateFacts } from './schema.ts';

export interface CertificateFiles {
  /** Text with certificates in PEM, in any order. */
  readonly chain: string;
  /** Text with a private key in PEM. */
  readonly key: string;
}

export interface ReadCertificate extends CertificateFacts {
  /** PKCS#8 in PEM. */
  readonly privateKey: string;
}

/** Throws INVALID, with a hint. */
export function readCertificateFiles({ chain, key }: CertificateFiles, nowMs: number): ReadCertificate {
  const privateKey = readKey(key);
  const certificates = readCertificates(chain);
  const own = certificates.find((one) => one.checkPrivateKey(privateKey));
  if (own === undefined) {
    const names = certificates.map(nameOf).join('; ');
    throw bad('key', `the private key matches no certificate of the chain (${names})`);
  }
  const hosts = hostsOf(own);
  if (hosts.length === 0) {
    throw bad(
      'chain',
      `the certificate of ${nameOf(own)} names no host (subjectAltName), so browsers reject it`,
    );
  }
  const sorted = chainFrom(own, certificates);
  for (const certificate of sorted) checkTime(certificate, nowMs);
  return {
    hosts,
    chain: sorted.map(pemOf).join(''),
    notBefore: timeOf(own.validFrom),
    notAfter: timeOf(own.validTo),
    privateKey: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
  };
}

/** Parses a chain that a CA issued. */
export function factsOfChain(chain: string): CertificateFacts {
  const [own] = readCertificates(chain);
  if (own === undefined) throw bad('chain', 'it has no certificate');
  return { hosts: hostsOf(own), chain, notBefore: timeOf(own.validFrom), notAfter: timeOf(own.validTo) };
}

function readKey(text: string): KeyObject {
  if (/-----BEGIN ENCRYPTED PRIVATE KEY-----|^Proc-Type: 4,ENCRYPTED/m.test(text)) {
    throw bad(
      'key',
      'the private key has a passphrase: `openssl pkey -in KEY -out PLAIN` writes it without one',
    );
  }
  const pem = /-----BEGIN (?:RSA |EC )?PRIVATE KEY-----[^-]+-----END (?:RSA |EC )?PRIVATE KEY-----/.exec(
    text,
  );
  if (pem === null) {
    throw bad(
      'key',
      'it has no private key in PEM (-----BEGIN PRIVATE KEY-----): `openssl pkey -inform der -in KEY -out PEM` writes one',
    );
  }
  try {
    return createPrivateKey(pem[0]);
  } catch (error) {
    throw bad('key', `the private key is damaged (${messageOf(error)})`);
  }
}

function readCertificates(text: string): readonly X509Certificate[] {
  const blocks =
    text.match(/-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----[^-]+-----END [A-Z0-9 ]+-----/g) ?? [];
  if (blocks.length === 0) {
    throw bad(
      'chain',
      'it has no certificate in PEM (-----BEGIN CERTIFICATE-----): `openssl x509 -inform der -in FILE -out PEM` writes one',
    );
  }
  return blocks.map((block, index) => {
    try {
      return new X509Certificate(block);
    } catch (error) {
      throw bad('chain', `certificate ${index + 1} of ${blocks.length} is damaged (${messageOf(error)})`);
    }
  });
}

/** The leaf, then each issuer, without the root, which clients have. */
function chainFrom(own: X509Certificate, all: readonly X509Certificate[]): readonly X509Certificate[] {
  const chain = [own];
  for (let last = own; !isSignedBy(last, last);) {
    const issuer = all.find((one) => !chain.includes(one) && isSignedBy(last, one));
    if (issuer === undefined) {
      if (isOfPublicRoot(last)) return chain;
      throw bad(
        'chain',
        `the chain is incomplete: the certificate of "${commonNameOf(last.issuer)}" is missing, which signed that of ${nameOf(last)}. Append it, even if it is a private root`,
      );
    }
    if (isSignedBy(issuer, issuer)) return chain;
    chain.push(issuer);
    last = issuer;
  }
  return chain;
}

const isSignedBy = (certificate: X509Certificate, issuer: X509Certificate): boolean =>
  certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);

const isOfPublicRoot = (certificate: X509Certificate): boolean =>
  tls.rootCertificates.some((root) => isSignedBy(certificate, new X509Certificate(root)));

function checkTime(certificate: X509Certificate, nowMs: number): void {
  const { validFrom, validTo } = certificate;
  if (Date.parse(validTo) <= nowMs) {
    throw bad(
      'chain',
      `the certificate of ${nameOf(certificate)} expired on ${timeOf(validTo)}: get another one`,
    );
  }
  if (Date.parse(validFrom) > nowMs) {
    throw bad('chain', `the certificate of ${nameOf(certificate)} is not valid before ${timeOf(validFrom)}`);
  }
}

/** In the order of the certificate. */
const hostsOf = ({ subjectAltName = '' }: X509Certificate): string[] =>
  subjectAltName.split(', ').flatMap((entry) => {
    const host = /^(?:DNS|IP Address):([^"]+)$/.exec(entry)?.[1];
    if (host === undefined) return [];
    return [isIPv6(host) ? new SocketAddress({ address: host, family: 'ipv6' }).address : host.toLowerCase()];
  });

const pemOf = (certificate: X509Certificate): string => certificate.toString();
const nameOf = (certificate: X509Certificate): string =>
  `"${hostsOf(certificate)[0] ?? commonNameOf(certificate.subject)}"`;
const commonNameOf = (name: string): string => /^CN=(.*)$/m.exec(name)?.[1] ?? name.replaceAll('\n', ', ');
const timeOf = (time: string): string => new Date(time).toISOString();

const bad = (path: string, message: string): OrionError =>
  new OrionError('INVALID', 'This certificate cannot be used.', { issues: [{ path, message }] });
