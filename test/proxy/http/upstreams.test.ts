// Routes to servers outside the cluster. test/web/route.test.ts has those to real peers.

import http from 'node:http';
import https from 'node:https';
import { expect, test } from 'vitest';
import { unknownCa } from '../../../src/model/security/security.ts';
import { diallingWith } from '../../../src/platform/pki/agent-dialling.ts';
import { newMachineKeys } from '../../../src/platform/pki/certify.ts';
import { forwardingProtocol } from '../../../src/platform/pki/tls.ts';
import { PeerLink } from '../../../src/proxy/http/upstreams/peer-link.ts';
import { echo, echoed, listening, startRig } from './rig.ts';
import { selfSigned } from './self-signed.ts';

test('`url` forwards to a server outside the cluster, over a pooled connection', async () => {
  const rig = await startRig();
  let connections = 0;
  const server = http.createServer(echo).on('connection', () => (connections += 1));
  rig.route({ url: `http://127.0.0.1:${await listening(server)}`, path: '/nas', strip: true });
  for (const url of ['/a?b', '/c'])
    expect(await echoed(rig.ask(`/nas${url}`, { headers: { host: 'home.test' } }))).toMatchObject({
      url,
      host: 'home.test',
    });
  expect(connections).toBe(1);
  server.close().closeAllConnections();
  expect(await rig.ask('/nas')).toMatchObject({
    status: 502,
    body: 'The server of this route is unreachable: ECONNREFUSED.\n',
  });
});

test('`verify` and `ca` decide which certificates a route accepts', async () => {
  const rig = await startRig();
  const { chain, privateKey } = selfSigned('localhost');
  const port = await listening(https.createServer({ cert: chain, key: privateKey }, echo));
  const url = `https://localhost:${port}`;
  rig.route({ path: '/any', url, verify: false });
  rig.route({ path: '/ca', url, ca: chain });
  rig.route({ path: '/default', url });
  rig.route({ path: '/other-ca', url, ca: selfSigned('localhost').chain });
  rig.route({ path: '/other-name', url: `https://127.0.0.1:${port}`, ca: chain });
  for (const path of ['/any', '/ca']) expect((await rig.ask(path)).status).toBe(200);
  for (const path of ['/default', '/other-ca', '/other-name'])
    expect(await rig.ask(path)).toMatchObject({
      status: 502,
      body: expect.stringContaining('certificate is not trusted'),
    });
});

test('a `url` that leads back to its route gives 508', async () => {
  const rig = await startRig();
  const url = `http://127.0.0.1:${rig.http}`;
  for (const spec of [{ url }, { service: 'web', forwardAuth: { url } }]) {
    rig.route(spec, 'loop');
    expect((await rig.ask('/')).status).toBe(508);
  }
});

test('`dashboard` refuses plain HTTP, and reports missing peers as the API does', async () => {
  const rig = await startRig();
  rig.route({ dashboard: true, tls: 'auto' });
  expect(await rig.ask('/')).toMatchObject({ status: 308, body: expect.stringContaining('needs HTTPS') });
  rig.set({ 'trust/proxies': { ranges: ['127.0.0.1'] } });
  const { status, body } = await rig.ask('/api/apply', {
    method: 'POST',
    headers: { 'x-forwarded-proto': 'https' },
  });
  expect([status, JSON.parse(body)]).toMatchObject([503, { code: 'NO_LEADER' }]);
});

test("a server at a peer's address needs a certificate of the cluster", async () => {
  const { chain, privateKey } = selfSigned('node');
  const security = diallingWith({
    certificates: [chain],
    privateKey,
    authorities: [chain],
    box: newMachineKeys().box,
  });
  const other = selfSigned('localhost');
  const server = https.createServer({
    cert: other.chain,
    key: other.privateKey,
    ALPNProtocols: [forwardingProtocol],
  });
  const link = new PeerLink(`https://localhost:${await listening(server)}`, () => security, 'http');
  await expect(link.open()).rejects.toThrow(unknownCa);
});
