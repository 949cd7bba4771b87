import { execFileSync, spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { issueHere } from '../../src/platform/pki/certificate.ts';
import { type Identity, identityOf, newDomain } from '../../src/platform/pki/identity.ts';
import {
  type Authority,
  crossCertificate,
  issueLeaf,
  newCa,
  validity,
} from '../../src/platform/pki/issuing.ts';
import { newKeyPair } from '../../src/platform/pki/key-pairs.ts';
import { domainOf, fingerprintOf, Trust } from '../../src/platform/pki/trust.ts';
import { isGood } from '../../src/server/security/validity.ts';
import { tempDirectory } from '../storage/temp-directory.ts';

const nowMs = Date.parse('2026-01-01');
const dayMs = 86_400_000;
const pi1: Identity = { role: 'agent', name: 'pi-1' };

type NamedAuthority = Authority & { readonly domain: string };

const caOf = async (domain: string): Promise<NamedAuthority> => ({
  domain,
  ...(await newCa({ domain }, nowMs, issueHere)),
});

async function leafOf(authority: NamedAuthority): Promise<X509Certificate> {
  const subject = { identity: pi1, publicKey: newKeyPair().publicKey, addresses: ['10.0.0.1', 'fd00::1'] };
  return new X509Certificate(await issueLeaf(authority, subject, nowMs, issueHere));
}

test('the cluster knows its own certificates by their signature, and OpenSSL accepts them strictly', async () => {
  const authority = await caOf(newDomain());
  const leaf = await leafOf(authority);
  const judgement = new Trust([authority.certificate]).verify({ leaf, authorities: [] });
  expect(judgement).toMatchObject({
    kind: 'trusted',
    identity: pi1,
    validFromMs: nowMs - dayMs,
    validToMs: nowMs + 90 * dayMs,
  });

  const directory = await tempDirectory();
  const ca = join(directory, 'ca.pem');
  const certificate = join(directory, 'leaf.pem');
  writeFileSync(ca, authority.certificate);
  writeFileSync(certificate, leaf.toString());
  const at = String(nowMs / 1_000);
  const openssl = ['verify', '-x509_strict', '-attime', at, '-CAfile', ca, certificate];
  expect(execFileSync('openssl', openssl, { encoding: 'utf8' })).toContain('OK');
  const fingerprint = ['x509', '-in', certificate, '-noout', '-fingerprint', '-sha256'];
  const printed = execFileSync('openssl', fingerprint, { encoding: 'utf8' });
  expect(printed.replaceAll(':', '').toLowerCase()).toContain(fingerprintOf(leaf));
});

test('a CA signs for private addresses and those of its peers, also through the CA before it', async () => {
  const scope = { domain: newDomain(), addresses: ['10.0.0.1', '203.0.113.5'] };
  const ca = await newCa(scope, nowMs, issueHere);
  const { publicKey } = newKeyPair();
  const directory = await tempDirectory();
  const verify = (root: string, leaf: string, cross = root): string => {
    for (const [name, pem] of Object.entries({ root, leaf, cross }))
      writeFileSync(join(directory, name), pem);
    const args = `verify -attime ${nowMs / 1_000} -CAfile root -untrusted cross leaf`.split(' ');
    const { stdout, stderr } = spawnSync('openssl', args, { cwd: directory, encoding: 'utf8' });
    return /OK|subtree violation/.exec(stdout + stderr)?.[0] ?? stderr;
  };
  const forged = (address: string): Promise<string> => {
    const issuer = { signingKey: ca.privateKey, issuer: ca.certificate };
    const subject = { commonName: 'pi', names: [`pi.${scope.domain}`], addresses: [address], publicKey };
    return issueHere({ kind: 'leaf', ...subject, ...issuer, ...validity(nowMs, dayMs) });
  };
  const leaves = await Promise.all(['192.168.1.9', '203.0.113.5', '203.0.113.6', '2001:db8::1'].map(forged));
  const expected = ['OK', 'OK', 'subtree violation', 'subtree violation'];
  expect(leaves.map((leaf) => verify(ca.certificate, leaf))).toEqual(expected);

  const before = await newCa({ ...scope, addresses: ['203.0.113.5', '203.0.113.6'] }, nowMs, issueHere);
  const caKey = new X509Certificate(ca.certificate).publicKey
    .export({ type: 'spki', format: 'pem' })
    .toString();
  const cross = await crossCertificate({ ...scope, publicKey: caKey }, before, nowMs, issueHere);
  expect(leaves.map((leaf) => verify(before.certificate, leaf, cross))).toEqual(expected);

  // A peer with another public address keeps a certificate that is valid for the rest, and does not renew it forever.
  const addresses = ['::1', '10.0.0.2', '198.51.100.7'];
  const later = await issueLeaf(
    { ...ca, ...scope },
    { identity: pi1, publicKey, addresses },
    nowMs,
    issueHere,
  );
  expect(verify(ca.certificate, later)).toBe('OK');
  expect(addresses.map((one) => new X509Certificate(later).checkIP(one))).toEqual([
    '::1',
    '10.0.0.2',
    undefined,
  ]);
  expect(isGood(new X509Certificate(later), { signer: ca, addresses, nowMs })).toBe(true);
});

test('an authority of the same name is foreign, and so is one that merely comes along', async () => {
  const domain = newDomain();
  const [own, twin] = [await caOf(domain), await caOf(domain)];
  const leaf = await leafOf(twin);
  const trust = new Trust([own.certificate]);
  const refused = { kind: 'refused', reason: expect.stringContaining('not signed by the authority') };
  expect(trust.verify({ leaf, authorities: [] })).toEqual(refused);
  expect(trust.verify({ leaf, authorities: [new X509Certificate(twin.certificate)] })).toEqual(refused);
  // A certificate of a node signs nothing.
  const node = await leafOf(own);
  expect(trust.verify({ leaf, authorities: [node] })).toEqual(refused);
});

test('machines that trust the authority before follow to the next one', async () => {
  const domain = newDomain();
  const [before, next] = [await caOf(domain), await caOf(domain)];
  const publicKey = new X509Certificate(next.certificate).publicKey
    .export({ type: 'spki', format: 'pem' })
    .toString();
  const cross = new X509Certificate(await crossCertificate({ domain, publicKey }, before, nowMs, issueHere));
  const leaf = await leafOf(next);
  const trust = new Trust([before.certificate]);
  expect(trust.verify({ leaf, authorities: [cross] })).toMatchObject({ kind: 'trusted', identity: pi1 });
  expect(trust.verify({ leaf, authorities: [] })).toMatchObject({ kind: 'refused' });
});

test('an authority vouches for its own cluster alone', async () => {
  const own = await caOf(newDomain());
  const other = newDomain();
  const leaf = await leafOf({ ...own, domain: other });
  expect(new Trust([own.certificate]).verify({ leaf, authorities: [] })).toMatchObject({ kind: 'refused' });
  expect(domainOf(new X509Certificate(own.certificate))).toBe(own.domain);
});

test('a browser that trusts the CA of a cluster accepts no public name from it', async () => {
  const authority = await caOf(newDomain());
  const ca = join(await tempDirectory(), 'ca.pem');
  writeFileSync(ca, authority.certificate);
  const input = (await leafOf({ ...authority, domain: 'example.org' })).toString();
  const openssl = ['verify', '-attime', String(nowMs / 1_000), '-CAfile', ca];
  expect(() => execFileSync('openssl', openssl, { input, stdio: 'pipe' })).toThrow(
    'permitted subtree violation',
  );
});

test('names of certificates are compared whole', () => {
  const domain = 'abc.orion.internal';
  expect(identityOf('pi-1.peer.abc.orion.internal', domain)).toEqual({ role: 'peer', name: 'pi-1' });
  for (const name of [
    'pi-1.peer.xabc.orion.internal',
    'x.pi-1.peer.abc.orion.internal',
    'pi-1.admin.abc.orion.internal',
    '.peer.abc.orion.internal',
    'peer.abc.orion.internal',
    'pi-1.peer.abc.orion.internal.',
  ]) {
    expect(identityOf(name, domain)).toBeUndefined();
  }
});
