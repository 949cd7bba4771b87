import { once } from 'node:events';
import { createSecureServer } from 'node:http2';
import { createServer as createHttpsServer } from 'node:https';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { checkOutside } from '../../../agent/checks/outside-check.ts';
import { type CheckTarget, checkTargetSchema, outsideCheckLimits } from '../../../src/model/outside-check.ts';
import { lookupError, Resolver } from '../../../src/platform/resolver/resolver.ts';
import { FakeClock } from '../../lib/fake-clock.ts';
import { selfSigned } from '../../proxy/http/self-signed.ts';
import { sloppyResponses } from './sloppy-responses.ts';

const clock = new FakeClock();
const { lookup } = new Resolver({
  clock,
  ask: (name) =>
    name === 'slow.test'
      ? new Promise(() => {})
      : name === 'both.test'
        ? Promise.resolve([
            { address: '::1', family: 6 },
            { address: '127.0.0.1', family: 4 },
          ])
        : Promise.reject(lookupError('ENOTFOUND', name)),
});
const check = (target: CheckTarget) => checkOutside(target, lookup, clock);

/** The server closes only after the check has closed its connection. */
async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => new Promise((resolve) => void server.close(() => resolve())));
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const responding = (text: string): Server =>
  createServer((socket) => socket.on('error', () => {}).once('data', () => socket.write(text, 'latin1')));

test.each([
  ['HTTP/1.1 200 OK\r\n\r\na body without an end', true, 'status 200'],
  ['HTTP/1.1 302 Found\r\nLocation: /\r\n\r\n', true, 'status 302'],
  ['HTTP/1.1 503 private\r\n\r\nprivate', false, 'status 503'],
  ['HTTP/1.1 101 OK\r\nConnection: upgrade\r\nUpgrade: x\r\n\r\n', false, 'unexpected protocol upgrade'],
  ['private banner\r\n', false, 'response is not HTTP'],
])('the response %j', async (response, passed, reason) => {
  expect(await check({ http: `http://${await listen(responding(response))}/` })).toEqual({ passed, reason });
});

test.each(sloppyResponses)('a response with %s passes', async (_, response) => {
  const server = createServer((socket) =>
    socket.on('error', () => {}).once('data', () => socket.end(response, 'latin1')),
  );
  expect(await check({ http: `http://${await listen(server)}/` })).toEqual({
    passed: true,
    reason: 'status 200',
  });
});

test('endless headers fail', async () => {
  const http = `http://${await listen(responding(`HTTP/1.1 200 OK\r\n${'A: b\r\n'.repeat(200_000)}`))}/`;
  expect(await check({ http })).toEqual({ passed: false, reason: 'response headers are too large' });
});

test('the request has the usual headers, and goes to the address that accepts it', async () => {
  let request = '';
  const server = createServer((socket) =>
    socket.once('data', (data) => {
      request = String(data);
      socket.end('HTTP/1.0 200 OK\n\n');
    }),
  );
  const host = (await listen(server)).replace('127.0.0.1', 'both.test');
  expect(await check({ http: `http://${host}/ä?b#c` })).toMatchObject({ passed: true });
  expect(request).toBe(
    `GET /%C3%A4?b HTTP/1.1\r\nHost: ${host}\r\nUser-Agent: orion-check\r\nAccept: */*\r\nConnection: close\r\n\r\n`,
  );
});

test('a server may have only HTTP/2, or with verify: false only TLS 1.0', async () => {
  const { chain: cert, privateKey: key } = selfSigned('nas.test');
  const outdated = { minVersion: 'TLSv1', maxVersion: 'TLSv1', ciphers: 'ALL:@SECLEVEL=0' } as const;
  for (const server of [
    createSecureServer({ cert, key }, (_, response) => response.end()),
    createHttpsServer({ cert, key, ...outdated }, (_, response) => response.end()),
  ]) {
    const http = `https://${await listen(server)}/`;
    expect(await check({ http, verify: false })).toEqual({ passed: true, reason: 'status 200' });
    expect(await check({ http })).toMatchObject({ passed: false });
  }
});

test('a TCP check passes when it connects', async () => {
  expect(await check({ tcp: await listen(responding('')) })).toMatchObject({ passed: true });
  expect(await check({ tcp: 'nas.test:445' })).toEqual({ passed: false, reason: 'unknown host name' });
});

test('a self-signed certificate needs verify: false', async () => {
  const { chain: cert, privateKey: key } = selfSigned('nas.test');
  const http = `https://${await listen(createHttpsServer({ cert, key }, (_, response) => response.end()))}/`;
  expect(await check({ http })).toEqual({ passed: false, reason: expect.stringContaining('verify: false') });
  expect(await check({ http, verify: false })).toEqual({ passed: true, reason: 'status 200' });
});

test('a silent target and a silent DNS server time out', async () => {
  const server = responding('');
  const targets = [
    { http: `http://${await listen(server)}/` },
    { http: 'https://slow.test/' },
    { tcp: 'slow.test:445' },
  ];
  const results = Promise.all(targets.map(check));
  await once(server, 'connection');
  clock.advance(outsideCheckLimits.timeoutMs);
  expect(await results).toEqual(targets.map(() => ({ passed: false, reason: 'no response within 5 s' })));
});

test.each([
  { http: 'nas.test' },
  { http: 'ftp://nas.test/' },
  { http: 'https://user:password@nas.test/' },
  { http: 'https://nas.test/?key=${secrets.key}' },
  { tcp: 'nas.test' },
  { tcp: 'nas.test:0' },
])('%j is not a valid target', (target) => {
  expect(checkTargetSchema.safeParse(target).success).toBe(false);
});
