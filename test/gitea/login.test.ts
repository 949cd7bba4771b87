// The login to the dashboard through a real Gitea, in Chromium. Routes of the cluster serve both, under names that no DNS server has.

import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import type { Cluster } from '../e2e/cluster.ts';
import { request } from '../e2e/http.ts';
import { startLocked, tokenFor } from '../e2e/locked.ts';
import { freePorts } from '../e2e/ports.ts';
import { button, hasChromium, launchBrowser, openTab, screenDefects, see } from '../web/browser.ts';
import { Gitea, hasGitea } from './gitea.ts';

const dashboard = 'https://orion.test';
const issuer = 'https://git.test/';
const redirectUri = `${dashboard}/oidc/callback`;

let cluster: Cluster;
let gitea: Gitea;
let browser: Browser;
let client: OrionClient;
let token: string;
let clientId: string;

async function grant(groups: object): Promise<void> {
  await client.putSetting(
    'orion-oidc',
    JSON.stringify({ issuer, clientId, clientSecret: 'oidc', roles: { groups } }),
  );
}

async function open(path: string): Promise<Page> {
  const { page, errors } = await openTab(browser);
  onTestFinished(async () => {
    await page.context().close();
    expect(errors).toEqual([]);
  });
  await page.goto(dashboard + path);
  return page;
}

/** Gitea asks for the user's consent only once. */
async function signIn(page: Page): Promise<void> {
  await page.locator('#user_name').fill(gitea.user);
  await page.locator('#password').fill(gitea.password);
  await button(page, 'Sign In').click();
  const consent = button(page, 'Authorize Application');
  await consent.or(button(page, 'Log out')).or(page.locator('.login [role=alert]')).waitFor();
  if (await consent.isVisible()) await consent.click();
}

describe.skipIf(!hasChromium || !hasGitea)('the login through Gitea', () => {
  beforeAll(async () => {
    const [http, https, dns] = await freePorts(3);
    const agentArgs = ['--http-port', `${http}`, '--https-port', `${https}`, '--dns-port', `${dns}`];
    const started = await startLocked({ agents: 1, agentArgs });
    ({ cluster } = started);
    gitea = await Gitea.start('', issuer);
    browser = await launchBrowser(undefined, [
      '--no-proxy-server',
      `--host-resolver-rules=MAP *.test 127.0.0.1:${https}`,
    ]);
    await cluster.atHighestLevel();
    token = await tokenFor(cluster, 'root');
    client = new OrionClient({
      peers: cluster.peerUrls(),
      ca: started.signer.certificate,
      token,
      deadlineMs: 60_000,
    });

    await client.trust('node-1');

    await gitea.api('POST', '/orgs', { username: 'home' });
    const application = await gitea.api<Record<'client_id' | 'client_secret', string>>(
      'POST',
      '/user/applications/oauth2',
      {
        name: 'orion',
        redirect_uris: [redirectUri],
        confidential_client: true,
      },
    );
    clientId = application.client_id;
    await client.putSecret('oidc', application.client_secret);
    await grant({ 'home:owners': 'admin' });
    const routes = [
      { host: 'orion.test', dashboard: true, tls: 'auto' },
      { host: 'git.test', url: gitea.url, tls: 'auto' },
    ];
    const manifest = { apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'home' }, spec: { routes } };
    await client.apply(JSON.stringify(manifest), { format: 'json' });
    await cluster.until('both routes have certificates', async () => {
      const { items } = await client.listAll('certificates');
      return items.filter(({ status }) => status.chain !== undefined).length === routes.length;
    });
    await cluster.until('a peer reaches Gitea', async () => {
      const options = { method: 'POST', body: { redirectUri }, security: cluster.security };
      const { status, body } = await request(`${cluster.peerUrls()[0]}/api/oidc/start`, options);
      if (status !== 200) throw new Error(JSON.stringify(body));
      return true;
    });
  }, 600_000);

  afterAll(async () => {
    await browser.close();
    await Promise.all([cluster.stop(), gitea.stop()]);
  });

  test('a user logs in while the leader changes, and returns to the page that they had opened', async () => {
    await grant({ 'home:owners': 'admin' });
    const page = await open('/nodes');
    await button(page, 'Log in with git.test').waitFor();
    expect(await screenDefects(page, 'oidc-login')).toEqual([]);
    await button(page, 'Log in with git.test').click();
    await page.waitForURL(`${issuer}user/login*`);
    const leader = await cluster.leader();
    await leader.kill();
    onTestFinished(async () => {
      leader.start();
      await cluster.ready();
    });
    await signIn(page);
    await see(page, 'oidc:ada@example.org');
    expect(page.url()).toBe(`${dashboard}/nodes`);
    expect(await screenDefects(page, 'oidc-session')).toEqual([]);
    await page.reload();
    await button(page, 'Log out').click();
    await button(page, 'Log in with git.test').waitFor();
  });

  test('a user without a role reads which claims came', async () => {
    await grant({ admins: 'admin' });
    const page = await open('/');
    await button(page, 'Log in with git.test').click();
    await signIn(page);
    await see(page, /no role.*ada@example\.org.*home:owners.*orion-oidc/);
    expect(page.url()).toBe(`${dashboard}/`);
    expect(await screenDefects(page, 'oidc-refused')).toEqual([]);
  });

  test('a token logs in while Gitea is down', async () => {
    await gitea.kill();
    onTestFinished(() => gitea.serve());
    const page = await open('/');
    await button(page, 'Log in with git.test').click();
    await see(page, /git\.test failed.*502/);
    expect(await screenDefects(page, 'oidc-down')).toEqual([]);
    await page.getByLabel('Access token').fill(token);
    await button(page, 'Log in').click();
    await button(page, 'Log out').waitFor();
  });
});
