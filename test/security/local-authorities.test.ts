import { execFileSync } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { caFor, issueLocal, type LocalCa, newLocalCa } from '../../src/features/certificates/local-cas.ts';
import { isLocalHost } from '../../src/model/network/private-hosts.ts';
import { issueHere } from '../../src/platform/pki/certificate.ts';

const options = { cluster: 'home', nowMs: Date.now(), issue: issueHere };

/** What OpenSSL says of a certificate for `host` that this authority signed. */
async function verdict(authority: LocalCa, host: string): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), 'orion-local-'));
  const { chain } = await issueLocal(authority, host, options);
  writeFileSync(join(directory, 'root'), authority.certificate);
  writeFileSync(join(directory, 'leaf'), chain);
  const name = host.replace('*', 'any');
  const check = /^[\d.]+$|:/.test(host) ? ['-verify_ip', host] : ['-verify_hostname', name];
  const files = [
    '-x509_strict',
    '-purpose',
    'sslserver',
    '-CAfile',
    join(directory, 'root'),
    join(directory, 'leaf'),
  ];
  try {
    return execFileSync('openssl', ['verify', ...check, ...files], {
      encoding: 'utf8',
      stdio: 'pipe',
    }).trim();
  } catch (error) {
    return (error as { stderr: string }).stderr;
  }
}

test('local names are those that no public authority signs for', () => {
  const local = ['nas', 'nas.lan', '*.home.arpa', 'a.b.local', '10.0.0.1', 'fd00::1', '203.0.113.1'];
  expect([...local, 'example.org', 'x.mylan', 'lan.example.org'].filter(isLocalHost)).toEqual(local);
});

test('the first authority signs for private names and addresses, and for no others', async () => {
  const authority = await newLocalCa('nas.lan', options);
  const verdicts = (hosts: readonly string[]) => Promise.all(hosts.map((host) => verdict(authority, host)));
  for (const text of await verdicts(['nas.lan', '*.home.arpa', '192.168.1.7', 'fd00::7']))
    expect(text).toMatch(/OK$/);
  for (const text of await verdicts(['example.org', 'nas', '203.0.113.1', '2001:db8::1']))
    expect(text).toContain('permitted subtree violation');
  expect(caFor([authority], 'tv.lan')).toBe(authority);
  expect(caFor([authority], 'nas')).toBeUndefined();
});

test('a host without a dot, or a public address, has an authority for itself alone', async () => {
  const nas = await newLocalCa('nas', options);
  expect(await verdict(nas, 'nas')).toMatch(/OK$/);
  expect(await verdict(nas, 'tv')).toContain('permitted subtree violation');
  expect(await verdict(nas, '10.0.0.1')).toContain('excluded subtree violation');
  const address = await newLocalCa('203.0.113.1', options);
  expect(await verdict(address, '203.0.113.1')).toMatch(/OK$/);
  expect(await verdict(address, '203.0.113.2')).toContain('permitted subtree violation');
  expect(await verdict(address, 'nas.lan')).toContain('excluded subtree violation');
});
