// Certificates of routes, and what clients agree on with TLS.

import { once } from 'node:events';
import http2 from 'node:http2';
import https from 'node:https';
import { text } from 'node:stream/consumers';
import tls from 'node:tls';
import { expect, test } from 'vitest';
import { type RawData, WebSocket, WebSocketServer } from 'ws';
import { certificateSecret } from '../../../src/model/security/own-secrets.ts';
import { type Rig, startRig } from './rig.ts';
import { selfSigned } from './self-signed.ts';

/** Adds a certificate, and answers it for clients to trust. */
function certify(rig: Rig, name: string, ...hosts: readonly string[]): string {
  const { chain, privateKey } = selfSigned(...hosts);
  rig.setSecret(certificateSecret(name), privateKey);
  rig.set({ [`certificate/${name}`]: { hosts: [...hosts], chain } });
  return chain;
}

async function connect(rig: Rig, options: tls.ConnectionOptions): Promise<tls.TLSSocket> {
  const socket = tls.connect({ port: rig.https, host: '127.0.0.1', ...options });
  await once(socket, 'secureConnect');
  return socket;
}

async function askSecurely(rig: Rig, host: string, ca: string): Promise<string> {
  const options = {
    port: rig.https,
    host: '127.0.0.1',
    servername: host,
    headers: { host },
    ca,
    agent: false,
  };
  const [response] = (await once(https.get(options), 'response')) as [Parameters<typeof text>[0]];
  return text(response);
}

test('each host has its certificate, and a new one counts for new connections only', async () => {
  const rig = await startRig();
  rig.route({ service: 'web', tls: 'auto' });
  await rig.serve('web', ({ headers }, response) => response.end(String(headers['x-forwarded-proto'])));
  const shop = certify(rig, 'shop', 'shop.example.org');
  const wild = certify(rig, 'wild', '*.example.org');
  expect(await askSecurely(rig, 'shop.example.org', shop)).toBe('https');
  expect(await askSecurely(rig, 'a.example.org', wild)).toBe('https');

  const open = await connect(rig, { servername: 'shop.example.org', ca: shop });
  const renewed = certify(rig, 'shop', 'shop.example.org');
  expect(await askSecurely(rig, 'shop.example.org', renewed)).toBe('https');
  open.write('GET / HTTP/1.1\r\nHost: shop.example.org\r\nConnection: close\r\n\r\n');
  expect(await text(open)).toMatch(/https$/);
});

test('a route can name its certificate', async () => {
  const rig = await startRig();
  await rig.serve('web', (_, response) => response.end('ok'));
  certify(rig, 'a-wild', '*.example.org', 'shop.example.org');
  const own = certify(rig, 'own', 'shop.example.org');
  rig.route({ service: 'web', host: 'shop.example.org', tls: 'own' });
  expect(await askSecurely(rig, 'shop.example.org', own)).toBe('ok');
});

test('a route with `tls` serves only a redirect over HTTP, and explains one that cannot work', async () => {
  const rig = await startRig();
  await rig.serve('web', (_, response) => response.end('plain'));
  certify(rig, 'all', '*.example.org');
  rig.route({ service: 'web', tls: 'auto' });
  rig.route({ service: 'web', tls: 'off', host: 'off.example.org' });
  const ask = async (host: string): Promise<unknown> => {
    const { status, body, headers } = await rig.ask('/a?b', { headers: { host } });
    return status === 200 ? body : [status, headers.location];
  };
  expect(await ask('shop.example.org:1234')).toEqual([308, `https://shop.example.org:${rig.https}/a?b`]);
  expect(await ask('off.example.org')).toBe('plain');
  expect(await ask('other.example.com')).toEqual([308, `https://other.example.com:${rig.https}/a?b`]);
  const browse = (host: string, more = {}): Promise<unknown> =>
    rig.ask('/', { headers: { host, accept: 'text/html', ...more } });
  expect(await browse('other.example.com')).toMatchObject({
    status: 503,
    body: expect.stringContaining('no certificate yet'),
  });
  const tunnelled = (): Promise<unknown> => browse('other.example.com', { 'x-forwarded-proto': 'https' });
  expect(await tunnelled()).toMatchObject({ status: 503, body: expect.stringContaining('trustedProxies') });
  expect(rig.backends.opened).toBe(1);
  rig.set({ 'trust/proxies': { ranges: ['127.0.0.1'] } });
  expect(await tunnelled()).toMatchObject({ status: 200, body: 'plain' });
});

test('an authority finds both kinds of challenges, also where everything is redirected', async () => {
  const rig = await startRig();
  certify(rig, 'old', 'shop.example.org');
  rig.route({ redirect: 'https://example.com/' });
  const challenge = selfSigned('shop.example.org');
  rig.set({
    'certificate/new': {
      hosts: ['shop.example.org'],
      challenges: [
        { type: 'http-01', host: 'shop.example.org', token: 'token', answer: 'token.thumbprint' },
        {
          type: 'tls-alpn-01',
          host: 'shop.example.org',
          certificate: challenge.chain,
          privateKey: challenge.privateKey,
        },
      ],
    },
  });
  const headers = { host: 'shop.example.org' };
  const path = '/.well-known/acme-challenge/token';
  expect(await rig.ask(path, { headers })).toMatchObject({ status: 200, body: 'token.thumbprint' });
  const options = { servername: 'shop.example.org', rejectUnauthorized: false };
  const seen = async (protocol: string): Promise<unknown> => {
    const socket = await connect(rig, { ...options, ALPNProtocols: [protocol] });
    const answer = [socket.alpnProtocol, socket.getPeerX509Certificate()?.toString() === challenge.chain];
    socket.destroy();
    return answer;
  };
  expect(await seen('acme-tls/1')).toEqual(['acme-tls/1', true]);
  expect(await seen('http/1.1')).toEqual(['http/1.1', false]);
});

test('HTTP/2 and WebSockets share the port with HTTP/1.1', async () => {
  const rig = await startRig();
  rig.route({ service: 'web', tls: 'auto' });
  const server = await rig.serve('web', ({ headers }, response) =>
    response.end(headers['x-forwarded-proto']),
  );
  new WebSocketServer({ server }).on('connection', (socket) =>
    socket.on('message', (data: RawData) => socket.send(data)),
  );
  const ca = certify(rig, 'shop', 'localhost');
  expect(await askSecurely(rig, 'localhost', ca)).toBe('https');

  const session = http2.connect(`https://localhost:${rig.https}`, { ca });
  const stream = session.request({ ':path': '/' });
  expect(await text(stream)).toBe('https');
  expect(session.alpnProtocol).toBe('h2');
  session.close();

  const client = new WebSocket(`wss://localhost:${rig.https}/`, { ca });
  await once(client, 'open');
  client.send('over TLS');
  expect(String((await once(client, 'message'))[0])).toBe('over TLS');
  client.close();
  await once(client, 'close');
});
