// A route with `dashboard: true` in a secure cluster: the API, and the page in Chromium, while peers fail.

import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { request, type RequestOptions } from 'node:https';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import type { ClusterView } from '../../src/protocol/api/api.ts';
import type { Cluster } from '../e2e/cluster.ts';
import { startLocked, tokenFor } from '../e2e/locked.ts';
import { freePorts } from '../e2e/ports.ts';
import { selfSigned } from '../proxy/http/self-signed.ts';
import { button, hasChromium, launchBrowser, openTab, see, visit } from './browser.ts';

const host = 'orion.localhost';
const tunnel = '127.0.0.9';
const { chain, privateKey: key } = selfSigned(host);

let cluster: Cluster;
let client: OrionClient;
let credentials: { readonly ca: string; readonly token: string };
let port: number | undefined;

async function statusOf(
  path: string,
  headers: Record<string, string> = {},
  options: RequestOptions = {},
): Promise<number | undefined> {
  const sent = request({
    host: '127.0.0.1',
    port,
    path,
    ca: chain,
    agent: false,
    headers: { host, ...headers },
    ...options,
  });
  const [response] = (await once(sent.end(), 'response')) as [IncomingMessage];
  return response.resume().statusCode;
}

beforeAll(async () => {
  const [http, https, dns] = await freePorts(3);
  port = https;
  const agentArgs = ['--http-port', `${http}`, '--https-port', `${https}`, '--dns-port', `${dns}`];
  const started = await startLocked({ agents: 1, agentArgs });
  ({ cluster } = started);
  await cluster.atHighestLevel();
  credentials = { ca: started.signer.certificate, token: await tokenFor(cluster, 'ann') };
  client = new OrionClient({ peers: cluster.peerUrls(), ...credentials, deadlineMs: 60_000 });
  await client.putSetting('orion-proxy', `trustedProxies: [${tunnel}]`);
  await client.putCertificate('ui', { chain, key });
  await client.apply(
    `{ apiVersion: orion/v1, kind: Config, metadata: { name: ui }, spec: { routes: [{ host: ${host}, dashboard: true, tls: ui }] } }`,
    { format: 'yaml' },
  );
  const idle = { name: 'idle', script: 'setInterval(() => {}, 1000)', env: { HOME: cluster.directory } };
  await client.apply(JSON.stringify(cluster.manifest('idle', [idle])), { format: 'json' });
  await cluster.untilRuns('idle', 1);
  await cluster.until('the route is served', async () => (await statusOf('/readyz')) === 200);
});

afterAll(() => cluster.stop());

test("a client does not get the node's identity", async () => {
  const upgrade = {
    connection: 'upgrade',
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': `${'A'.repeat(22)}==`,
  };
  expect(await statusOf('/ws', upgrade)).toBe(401);
  expect(await statusOf('/api/services', { 'orion-caller': 'admin ann' })).toBe(401);
});

test('the audit names the client, also behind a trusted proxy', async () => {
  const headers = { authorization: `Bearer ${credentials.token}`, 'x-forwarded-for': '203.0.113.7' };
  for (const [localAddress, from] of [
    ['127.0.0.8', '127.0.0.8'],
    [tunnel, '203.0.113.7'],
  ]) {
    await client.putSetting('motd', 'hello');
    await statusOf('/api/settings/motd', headers, { method: 'DELETE', localAddress });
    const { items } = await client.audit(); // Peers write too.
    expect(items.find(({ actor }) => actor === 'ann')).toMatchObject({ method: 'DELETE', from });
  }
});

test('`orion-proxy` is validated, and needs admin, as the certificate does', async () => {
  await expect(client.putSetting('orion-proxy', 'trustedProxies: [lan]')).rejects.toMatchObject({
    code: 'INVALID',
  });
  const { token } = await client.createToken({ name: 'dev', role: 'developer' });
  const developer = new OrionClient({ peers: cluster.peerUrls(), ...credentials, token, deadlineMs: 60_000 });
  const other = selfSigned(host);
  await expect(developer.putSetting('orion-proxy', '{}')).rejects.toMatchObject({ code: 'FORBIDDEN' });
  await expect(
    developer.putCertificate('ui', { chain: other.chain, key: other.privateKey }),
  ).rejects.toMatchObject({ code: 'FORBIDDEN' });
});

test.skipIf(!hasChromium)('the page stays live at its URL when its peer freezes or dies', async () => {
  const browser = await launchBrowser();
  onTestFinished(() => browser.close());
  onTestFinished(() => {
    for (const peer of cluster.peers) {
      if (peer.running) peer.resume();
      else peer.start();
    }
    return cluster.ready();
  });
  const { page, errors } = await openTab(browser);
  const origin = `https://${host}:${port}`;
  const asked = new Set<string>();
  page.on('request', (one) => asked.add(new URL(one.url()).origin));
  await page.goto(`${origin}/settings`);
  await page.getByLabel('Access token').fill(credentials.token);
  await button(page, 'Log in').click();
  await see(page, 'orion-proxy');

  for (const fault of ['pause', 'kill'] as const) {
    await cluster.ready();
    const { self: id } = await page.evaluate<ClusterView>(
      `fetch('/api/cluster', { headers: { 'orion-cookie-key': localStorage.getItem('orion.cookie-key') } })
        .then((response) => response.json())`,
    );
    await cluster.peer(id)[fault]();
    await client.putSetting(`after-${fault}`, 'x');
    await see(page, `after-${fault}`);
    if (fault === 'pause') cluster.peer(id).resume();
  }

  await page.reload(); // the cookie is valid at the next peer
  await see(page, 'after-kill');
  await visit(page, '/services/idle/exec');
  await button(page, 'Connect').click();
  await see(page, 'Connected to idle/');
  expect(await page.getByText('cannot fail over').count()).toBe(0);
  expect([...asked]).toEqual([origin]);
  expect(errors).toEqual([]);
});
