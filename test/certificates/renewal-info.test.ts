// ARI on the wire, against a scripted CA: Debian's pebble predates it.

import 'reflect-metadata';
import { AuthorityKeyIdentifierExtension, X509CertificateGenerator } from '@peculiar/x509';
import { webcrypto } from 'node:crypto';
import * as dns from 'node:dns';
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo, LookupFunction } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import { certificateIdOf } from '../../src/features/certificates/certificate-id.ts';
import { orderHere } from '../../src/features/certificates/ordering.ts';
import { renewalInfoReader } from '../../src/features/certificates/renewal-info.ts';
import { newKeyPair } from '../../src/platform/pki/key-pairs.ts';
import { serverCertificate } from './pebble.ts';

const [start, end] = ['2030-01-02T04:00:00Z', '2030-01-03T05:00:00.5+01:00'];

/** It refuses every order. */
async function startCa({ hasAri }: { readonly hasAri: boolean }) {
  const { authority, certificate, privateKey } = await serverCertificate();
  const server = createServer({ cert: certificate, key: privateKey }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const base = `https://localhost:${(server.address() as AddressInfo).port}`;
  const urls = { newNonce: `${base}/nonce`, newAccount: `${base}/account`, newOrder: `${base}/order` };
  const responses: Record<string, readonly [number, unknown]> = {
    '/directory': [200, { ...urls, ...(hasAri && { renewalInfo: `${base}/ari` }) }],
    '/nonce': [200, {}],
    '/account': [201, {}],
    '/order': [409, { detail: 'refused' }],
    '/ari/good': [200, { suggestedWindow: { start, end } }],
    '/ari/empty': [200, { suggestedWindow: { start, end: start } }],
    '/ari/large': [200, 'x'.repeat(100_000)],
  };
  const requests: { url: string; body: string }[] = [];
  server.on('request', (request, response) => {
    const { url = '' } = request;
    const [status, json] = responses[url] ?? [404, {}];
    void text(request).then((body) => {
      requests.push({ url, body });
      response.writeHead(status, { 'replay-nonce': 'n', 'retry-after': '600', location: base + url });
      response.end(JSON.stringify(json));
    });
  });
  const bodiesAt = (path: string): string[] =>
    requests.filter(({ url }) => url === path).map(({ body }) => body);
  return { options: { directory: `${base}/directory`, ca: authority.certificate }, bodiesAt };
}

test('the id of a certificate keeps the leading zero of its serial number (RFC 9773 §4.1)', async () => {
  const signingAlgorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
  const keys = await webcrypto.subtle.generateKey(signingAlgorithm, false, ['sign', 'verify']);
  const idWith = async (...extensions: AuthorityKeyIdentifierExtension[]) => {
    const fields = { name: 'CN=a', serialNumber: '0087654321', keys, signingAlgorithm, extensions };
    return certificateIdOf((await X509CertificateGenerator.createSelfSigned(fields)).toString('pem'));
  };
  const key = new AuthorityKeyIdentifierExtension('69885b6b87464041e1b37b847ba0ae2cde01c8d4');
  expect(await idWith(key)).toBe('aYhba4dGQEHhs3uEe6CuLN4ByNQ.AIdlQyE');
  expect(await idWith()).toBeUndefined();
});

test('a reader returns valid windows only, and fetches the directory once', async () => {
  const { options, bodiesAt } = await startCa({ hasAri: true });
  const read = renewalInfoReader(options, dns.lookup);
  expect(await read('good')).toEqual({
    startMs: Date.parse(start),
    endMs: Date.parse(end),
    retryAfterSeconds: 600,
  });
  await expect(read('empty')).rejects.toThrow('is invalid');
  await expect(read('large')).rejects.toThrow('is too large');
  await expect(read('unknown')).rejects.toThrow('status 404');
  expect(bodiesAt('/directory')).toHaveLength(1);
  const plain = await startCa({ hasAri: false });
  expect(await renewalInfoReader(plain.options, dns.lookup)('good')).toBeUndefined();
});

test('a reader finds the CA through the resolver of the peer', async () => {
  const { options } = await startCa({ hasAri: true });
  const lookup = vi.fn<LookupFunction>((_name, wanted, done) => dns.lookup('127.0.0.1', wanted, done));
  await renewalInfoReader(options, lookup)('good');
  expect(lookup.mock.calls[0]?.[0]).toBe('localhost');
});

test.each([
  ['with ARI gets `replaces`, and after a refusal an order without it', true, ['id', undefined]],
  ['without ARI never gets `replaces`', false, [undefined]],
])('a CA %s', async (_, hasAri, expected) => {
  const { options, bodiesAt } = await startCa({ hasAri });
  const { privateKey } = newKeyPair();
  const ordering = orderHere(
    { ...options, accountKey: privateKey, privateKey, host: 'a.org', challenge: 'http-01', replaces: 'id' },
    { serve: async () => {}, signal: new AbortController().signal },
  );
  await expect(ordering).rejects.toThrow('refused');
  const payloads = bodiesAt('/order').map((body) => Buffer.from(JSON.parse(body).payload, 'base64url'));
  expect(payloads.map((payload) => JSON.parse(payload.toString()).replaces)).toEqual(expected);
});
