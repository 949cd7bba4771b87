// Remembered devices and invitations, in Chromium against a secure cluster. The peers run with the shifted clock of the chaos tests.

import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import { orion } from '../cli/terminal.ts';
import type { Cluster } from '../e2e/cluster.ts';
import { startLocked, tokenFor } from '../e2e/locked.ts';
import { button, hasChromium, launchBrowser, openTab, screenDefects, see, visit } from './browser.ts';

const dayMs = 86_400_000;
const shiftedClock = new URL('../../dist/test/chaos/preload/shifted-clock.js', import.meta.url);

let cluster: Cluster;
let browser: Browser;
let credentials: { readonly ca: string; readonly token: string };
let shiftMs = 0;

const clientOf = (peers = cluster.peerUrls()): OrionClient =>
  new OrionClient({ peers, ...credentials, deadlineMs: 60_000 });
const originOf = (peer: string): string => cluster.peer(peer).api.replace('http:', 'https:');
const clockFile = ({ directory }: Cluster): string => join(directory, 'clock');
const untilIn = (page: Page): Promise<void> => button(page, 'Log out').waitFor();
const devicesOf = async (name: string) => (await clientOf().devices()).filter(({ token }) => token === name);

const cli = (...args: string[]) =>
  orion([...args, '--peers', cluster.peer('peer-1').api], {
    ORION_TOKEN: credentials.token,
    ORION_CA: credentials.ca,
  });

async function passDays(days: number): Promise<void> {
  shiftMs += days * dayMs;
  writeFileSync(`${clockFile(cluster)}.new`, String(shiftMs / 1_000));
  renameSync(`${clockFile(cluster)}.new`, clockFile(cluster));
  for (const { id, api } of cluster.peers)
    await cluster.until(`${id} has the new time`, async () => {
      const { expiresAt } = await clientOf([api]).inviteUser({ name: 'clock', role: 'readonly' });
      return Date.parse(expiresAt) > Date.now() + shiftMs + dayMs / 2;
    });
}

async function newPage(url: string): Promise<Page> {
  const { page, errors } = await openTab(browser);
  onTestFinished(async () => {
    await page.context().close();
    expect(errors).toEqual([]);
  });
  await page.goto(url);
  return page;
}

async function rememberedAs(name: string, peer = 'peer-1'): Promise<Page> {
  const { token } = await clientOf().createToken({ name, role: 'readonly' });
  const page = await newPage(originOf(peer));
  await page.getByLabel('Access token').fill(token);
  await page.getByLabel('Remember this device').check();
  await button(page, 'Log in').click();
  await see(page, 'This device is remembered');
  return page;
}

/** Closes the page for some days. The browser's own time stands still, so it keeps all cookies, and the peers decide. */
async function returnAfter(page: Page, days: number): Promise<void> {
  const url = page.url();
  await page.goto('about:blank');
  await passDays(days);
  await page.goto(url);
}

describe.skipIf(!hasChromium)('devices and invitations', () => {
  beforeAll(async () => {
    const started = await startLocked({
      hosts: ['127.0.0.1', '127.0.0.2', '127.0.0.3'],
      agents: 0,
      prepare: (created) => {
        writeFileSync(clockFile(created), '0');
        for (const peer of created.peers)
          peer.env = { CHAOS_CLOCK: clockFile(created), NODE_OPTIONS: `--import=${shiftedClock.href}` };
      },
    });
    ({ cluster } = started);
    credentials = { ca: started.signer.certificate, token: await tokenFor(cluster, 'root') };
    await cluster.atHighestLevel();
    browser = await launchBrowser();
  });

  afterAll(async () => {
    await cluster.stop();
    await browser.close();
  });

  test('a device gets in 29 days after each use, and not after 31', async () => {
    const page = await rememberedAs('ann');
    const cookie = (await page.context().cookies()).find(({ name }) => name.endsWith('-device'));
    expect(cookie).toMatchObject({ httpOnly: true, secure: true, sameSite: 'Strict' });
    expect(((cookie?.expires ?? 0) * 1_000 - Date.now()) / dayMs).toBeCloseTo(30, 1);
    for (const visitNumber of [1, 2]) {
      const [before] = await devicesOf('ann');
      await returnAfter(page, 29);
      await untilIn(page);
      await cluster.until(
        `visit ${visitNumber} is recorded`,
        async () => (await devicesOf('ann'))[0]?.usedAt !== before?.usedAt,
      );
    }
    await returnAfter(page, 31);
    await see(page, 'Log in to orion');
    expect(await devicesOf('ann')).toEqual([]);
  });

  test('an open page outlasts its session, and a logout forgets the device', async () => {
    const page = await rememberedAs('bob');
    const resumed = page.waitForResponse(
      (response) => response.url().endsWith('/api/session') && response.ok(),
    );
    await passDays(2);
    await resumed;
    await button(page, 'Log out').click();
    await see(page, 'Log in to orion');
    expect([await devicesOf('bob'), await page.context().cookies()]).toEqual([[], []]);
  });

  test('a device that the CLI revokes at another peer loses its open page', async () => {
    const page = await rememberedAs('cat', 'peer-2');
    const [, id = ''] =
      /^(\w+) +cat +Chrome on Linux/m.exec((await cli('token', 'ls', '--devices')).stdout) ?? [];
    expect((await cli('token', 'revoke', '--device', id)).stdout).toBe(`device/${id} revoked\n`);
    await see(page, 'Your session has ended');
    await page.reload();
    await see(page, 'Log in to orion');
  });

  test('a device reads while the cluster has no quorum', async () => {
    const page = await rememberedAs('dan');
    await page.goto('about:blank');
    await passDays(2);
    const lost = cluster.peers.slice(1);
    onTestFinished(async () => {
      for (const peer of lost) peer.start();
      await cluster.ready();
    });
    await Promise.all(lost.map((peer) => peer.kill()));
    await page.goto(`${originOf('peer-1')}/devices`);
    expect(await page.getByRole('row', { name: 'dan' }).innerText()).toContain('this one');
  });

  test('`orion ui` offers to remember the device, and its admin revokes that of another user', async () => {
    const other = await rememberedAs('eve');
    const page = await newPage((await cli('ui', '--print')).stdout.trim());
    await see(page, 'Is this your own device?');
    expect(await screenDefects(page, 'offer')).toEqual([]);
    await button(page, 'Remember this device').click();
    await see(page, 'This device is remembered');
    await visit(page, '/devices');
    await see(page.getByRole('row', { name: 'root' }), 'this one');
    expect(await screenDefects(page)).toEqual([]);
    await button(page.getByRole('row', { name: 'eve' }), 'Revoke').click();
    await button(page.getByRole('dialog'), 'Revoke').click();
    await page.getByRole('row', { name: 'eve' }).waitFor({ state: 'detached' });
    await see(other, 'Your session has ended');
  });

  test('`orion ui` keeps its link out of the arguments of the browser', async () => {
    const [program, saved] = [join(cluster.directory, 'browser'), join(cluster.directory, 'arguments')];
    writeFileSync(program, `#!/bin/sh\necho "$@" > ${saved}.new && /bin/mv ${saved}.new ${saved}\n`, {
      mode: 0o755,
    });
    const env = { ORION_TOKEN: credentials.token, ORION_CA: credentials.ca, BROWSER: program, DISPLAY: ':0' };
    const ui = orion(['ui', '--peers', cluster.peer('peer-1').api], env);
    const url = await cluster.until('the browser is started', () => readFileSync(saved, 'utf8').trim());
    expect(url).toMatch(/^http:\/\/127.0.0.1:\d+\/$/);
    await untilIn(await newPage(url));
    expect((await ui).exitCode).toBe(0);
  });

  test('an invitation survives a preview, logs in once, and its code is in no URL or Referer', async () => {
    const { stdout, stderr } = await cli('token', 'invite', 'fay', '--role', 'developer');
    expect(stderr).toContain('only on this machine');
    const link = stdout.trim();
    const preview = await newPage(link);
    await see(preview, 'run code on every machine');
    expect(await screenDefects(preview, 'invitation')).toEqual([]);

    const page = await newPage('about:blank');
    const sent: string[] = [];
    page.on('request', (request) => sent.push(request.url(), request.headers()['referer'] ?? ''));
    await page.goto(link);
    await button(page, 'Accept and log in').click();
    await untilIn(page);
    expect([page.url(), ...sent, cluster.logs()].join()).not.toContain(link.slice(-40));
    await returnAfter(page, 0.5);
    await untilIn(page);
    const question = page
      .waitForEvent('dialog')
      .then((dialog) => dialog.dismiss().then(() => dialog.message()));
    await button(page, 'Log out').click();
    expect(await question).toContain('new invitation');
    expect(await devicesOf('fay')).toHaveLength(1);

    await button(preview, 'Accept and log in').click();
    await see(preview, 'This invitation was used already');
    expect(await screenDefects(preview, 'used-invitation')).toEqual([]);
    await button(preview, 'Continue').click();
    await see(preview, 'Log in to orion');
    expect((await cli('token', 'invite', 'fay', '--role', 'admin')).stderr).toContain(
      'has the role developer',
    );
  });

  test('an invitation replaces the remembered admin, and the audit names each step', async () => {
    const page = await newPage(originOf('peer-1') + (await clientOf().loginLink()).path);
    await button(page, 'Remember this device').click();
    await see(page, 'This device is remembered');
    const { path } = await clientOf().inviteUser({ name: 'hal', role: 'readonly' });
    await page.goto('about:blank');
    await page.goto(originOf('peer-1') + path);
    await page.getByLabel('Remember this device').uncheck();
    await button(page, 'Accept and log in').click();
    await untilIn(page);
    await clientOf().delete('tokens', 'hal');
    await see(page, 'Your session has ended');
    expect(await button(page, 'Log out').count()).toBe(0);

    await page.goto('about:blank');
    await page.goto(`${originOf('peer-1')}/audit${(await clientOf().loginLink()).path.slice(1)}`);
    await see(page, 'invited hal (readonly), created token hal (readonly)');
    await see(page, /revoked device \w+ \(Chrome on Linux\) of root/);
    await see(page, 'revoked token hal (readonly)');
  });

  test('the form says what a role permits, and its link ends with the token', async () => {
    const page = await newPage(originOf('peer-1') + (await clientOf().loginLink()).path);
    await untilIn(page);
    await visit(page, '/devices');
    await button(page, 'Invite a person').click();
    const dialog = page.getByRole('dialog');
    await dialog.getByLabel('Name').fill('gus');
    await dialog.getByLabel('Role').selectOption('developer');
    await see(dialog, 'run code on every machine');
    expect(await screenDefects(page, 'invitation-form')).toEqual([]);
    await button(dialog, 'Create link').click();
    const link = await dialog.getByLabel('Copy the link').inputValue();
    expect(await screenDefects(page, 'invitation-link')).toEqual([]);
    await clientOf().delete('tokens', 'gus');
    await see(await newPage(link), 'This invitation was revoked');
  });
});
