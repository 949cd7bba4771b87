import { execFileSync } from 'node:child_process';
import { createPrivateKey } from 'node:crypto';
import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readCertificateFiles } from '../../src/features/certificates/certificate-files.ts';
import type { OrionError } from '../../src/lib/errors.ts';
import { issueHere } from '../../src/platform/pki/certificate.ts';
import type { Authority } from '../../src/platform/pki/issuing.ts';
import { newKeyPair } from '../../src/platform/pki/key-pairs.ts';

const dayMs = 86_400_000;
const nowMs = Date.parse('2026-06-01T00:00:00Z');

async function authority(commonName: string, issuer?: Authority): Promise<Authority> {
  const { publicKey, privateKey } = newKeyPair();
  const certificate = await issueHere({
    kind: 'authority',
    commonName,
    permitted: { names: ['example.org'], addresses: ['10.0.0.0/8'] },
    fromMs: nowMs - dayMs,
    toMs: nowMs + 365 * dayMs,
    publicKey,
    signingKey: issuer?.privateKey ?? privateKey,
    ...(issuer !== undefined && { issuer: issuer.certificate }),
  });
  return { certificate, privateKey };
}

async function leaf(issuer: Authority, toMs = nowMs + 90 * dayMs) {
  const { publicKey, privateKey } = newKeyPair();
  const certificate = await issueHere({
    kind: 'leaf',
    commonName: 'shop.example.org',
    names: ['shop.example.org', '*.shop.example.org'],
    addresses: ['10.0.0.7'],
    fromMs: nowMs - dayMs,
    toMs,
    publicKey,
    signingKey: issuer.privateKey,
    issuer: issuer.certificate,
  });
  return { certificate, privateKey };
}

const root = await authority('root.example.org');
const between = await authority('between.example.org', root);
const shop = await leaf(between);
const complete = [shop, between, root].map(({ certificate }) => certificate).join('');

const issueOf = (files: { chain: string; key: string }): string => {
  try {
    readCertificateFiles(files, nowMs);
  } catch (error) {
    return (error as OrionError).issues[0]?.message ?? '';
  }
  return 'it was taken';
};

test('a chain is sorted, and the root is left out', () => {
  const chain = [root, between, shop].map(({ certificate }) => certificate).join('some text\n');
  const read = readCertificateFiles({ chain, key: shop.privateKey }, nowMs);
  expect(read.chain.match(/BEGIN/g)).toHaveLength(2);
  expect(read.chain.replaceAll(/\s/g, '').startsWith(shop.certificate.replaceAll(/\s/g, ''))).toBe(true);
  expect(read.hosts).toEqual(['shop.example.org', '*.shop.example.org', '10.0.0.7']);
  expect(read.notAfter).toBe(new Date(nowMs + 90 * dayMs).toISOString());
});

test('a private key is taken in every usual form', () => {
  const key = createPrivateKey(shop.privateKey);
  const sec1 = key.export({ type: 'sec1', format: 'pem' }).toString();
  const parameters = '-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n';
  for (const form of [sec1, parameters + sec1, sec1.replaceAll('\n', '\r\n'), `\ufeff${shop.privateKey}`]) {
    const read = readCertificateFiles({ chain: complete.replaceAll('\n', '\r\n'), key: form }, nowMs);
    expect(createPrivateKey(read.privateKey).equals(key)).toBe(true);
    expect(read.privateKey).toContain('BEGIN PRIVATE KEY');
  }
});

test('a self-signed certificate with an RSA key in PKCS#1 is taken', () => {
  const directory = mkdtempSync(join(tmpdir(), 'orion-cert-'));
  const [keyFile, chainFile] = [join(directory, 'key'), join(directory, 'chain')];
  const subject = ['-subj', '/CN=nas', '-addext', 'subjectAltName=DNS:nas'];
  execFileSync(
    'openssl',
    ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-keyout', keyFile, '-out', chainFile, ...subject],
    { stdio: 'pipe' },
  );
  const key = createPrivateKey(readFileSync(keyFile)).export({ type: 'pkcs1', format: 'pem' }).toString();
  const read = readCertificateFiles({ chain: readFileSync(chainFile, 'utf8'), key }, Date.now());
  expect(read.hosts).toEqual(['nas']);
});

test('a certificate that cannot be used is refused with the remedy', async () => {
  const key = shop.privateKey;
  expect(issueOf({ chain: complete, key: newKeyPair().privateKey })).toContain('matches no certificate');
  expect(issueOf({ chain: shop.certificate, key })).toContain('"between.example.org" is missing');
  expect(issueOf({ chain: shop.certificate + between.certificate, key })).toContain(
    '"root.example.org" is missing',
  );
  expect(issueOf({ chain: 'DER', key })).toContain('openssl x509 -inform der');
  expect(issueOf({ chain: complete, key: 'DER' })).toContain('openssl pkey -inform der');
  expect(issueOf({ chain: complete.replace('MII', 'AAA'), key })).toContain('certificate 1 of 3 is damaged');
  const locked = createPrivateKey(key).export({
    type: 'pkcs8',
    format: 'pem',
    cipher: 'aes-256-cbc',
    passphrase: 'x',
  });
  expect(issueOf({ chain: complete, key: locked.toString() })).toContain('has a passphrase');
  const old = await leaf(root, nowMs - 1_000);
  expect(issueOf({ chain: old.certificate + root.certificate, key: old.privateKey })).toContain(
    'expired on 2026-05-31',
  );
});
