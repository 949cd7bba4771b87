// A route with `dashboard: true` in a secure cluster: the API, and the page in Chromium, while peers fail and on a phone.

import { execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { request, type RequestOptions } from 'node:https';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import type { ClusterView } from '../../src/protocol/api/api.ts';
import { apiLimits } from '../../src/server/api/limits.ts';
import type { Cluster } from '../e2e/cluster.ts';
import { startLocked, tokenFor } from '../e2e/locked.ts';
import { freePorts } from '../e2e/ports.ts';
import { selfSigned } from '../proxy/http/self-signed.ts';
import { button, hasChromium, launchBrowser, openTab, screenDefects, see, visit } from './browser.ts';

const host = 'orion.test';
const tunnel = '127.0.0.9';
const { chain, privateKey: key } = selfSigned(host);
const hasZbar = spawnSync('zbarimg', ['--version']).status === 0;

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

/** It finds the route's host at the node's proxy. */
async function startBrowser(): Promise<Browser> {
  const browser = await launchBrowser(undefined, [
    '--no-proxy-server',
    `--host-resolver-rules=MAP ${host} 127.0.0.1:${port}`,
  ]);
  onTestFinished(() => browser.close());
  return browser;
}

/** Decodes the QR code on the screen. */
async function scan(page: Page): Promise<string> {
  const path = join(cluster.directory, 'screen.png');
  await page.getByRole('img', { name: 'QR code' }).waitFor();
  await page.screenshot({ path });
  const args = ['--quiet', '--raw', '--nodbus', '-Sdisable', '-Sqrcode.enable', path];
  return execFileSync('zbarimg', args, { encoding: 'utf8' }).trim();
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
  const headers = { authorization: `Bearer ${credentials.token}`, 'x-forwarded-for': '192.168.7.7' };
  for (const [localAddress, from] of [
    ['127.0.0.8', '127.0.0.8'],
    [tunnel, '192.168.7.7'],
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
  const browser = await startBrowser();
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

test.skipIf(!hasChromium || !hasZbar)(
  'one click shows a QR code that logs in a phone, until the logout',
  async () => {
    const browser = await startBrowser();
    const { page, errors } = await openTab(browser);
    const { page: phone } = await openTab(browser, { viewport: { width: 360, height: 740 }, isMobile: true });
    // On loopback, as through an SSH tunnel.
    await page.goto(cluster.peer('peer-1').api.replace('http:', 'https:') + (await client.loginLink()).path);
    await button(page, 'Log in a phone').click();
    const link = await scan(page);
    expect(await page.getByLabel('Address that').locator('option').allTextContents()).toEqual([
      `https://${host}`,
    ]);
    expect(await screenDefects(page, 'phone-code')).toEqual([]);

    await phone.goto(link);
    await see(phone, 'idle');
    expect(phone.url()).toBe(`https://${host}/`);
    await button(phone, 'Menu').click();
    await button(phone, 'Log out').waitFor();
    expect(await button(phone, 'Log in a phone').count()).toBe(0);
    await button(phone, 'Log out').click();
    await see(phone, 'Log in to orion');
    await phone.goto(link);
    await see(phone, 'This link was used already');

    await page.clock.setFixedTime(Date.now() + apiLimits.loginLinkMs);
    await see(page, 'This code has expired');
    expect(await page.getByRole('img', { name: 'QR code' }).count()).toBe(0);
    for (const one of [page, phone]) await one.emulateMedia({ colorScheme: 'dark' });
    await button(page, 'New code').click(); // The phone's logout has not ended this session.
    await phone.goto(await scan(page));
    await see(phone, 'idle');

    await button(page, 'Done').click();
    await visit(page, '/devices');
    await button(page.getByRole('row', { name: 'by QR code' }), 'Revoke').click();
    await button(page.getByRole('dialog'), 'Revoke').click();
    await see(phone, 'Your session has ended');
    await button(page, 'Log in a phone').click();
    await phone.goto(await scan(page));
    await see(phone, 'idle');

    await button(page, 'Done').click();
    await button(page, 'Log out').click();
    await see(phone, 'Your session has ended');
    expect(errors).toEqual([]);
  },
);
