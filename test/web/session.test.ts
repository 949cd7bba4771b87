// Login, editor, logs, terminal and failover of the dashboard, in Chromium against a locked cluster.
// Each peer has an address of its own, so that the browser treats them as different sites.
//
// WEB_LOG_LINES=100000 runs the test of logs with that many lines. WEB_FIGURES=1 prints frame and failover times.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import { present } from '../../src/lib/assert.ts';
import { limits } from '../../src/lib/limits.ts';
import { orion } from '../cli/terminal.ts';
import type { Cluster } from '../e2e/cluster.ts';
import { startLocked, tokenFor } from '../e2e/locked.ts';
import { button, hasChromium, launchBrowser, openTab, screenDefects, see, type Tab } from './browser.ts';
import { firstView } from './first-view.ts';
import { readsFrom, startSite } from './other-site.ts';
import { startSlowLink } from './slow-link.ts';

const { WEB_LOG_LINES = '4000', WEB_FIGURES } = process.env;
const logLines = Number(WEB_LOG_LINES);
const replicas = Math.max(2, Math.ceil(logLines / limits.logTailLinesMax));

/** Writes its share of the lines, and replica 0 then whatever a test puts into the file `say`. */
const talker = `
  import { existsSync, readFileSync, rmSync } from 'node:fs';
  for (let i = 1; i <= ${logLines / replicas}; i += 1) console.log('GET /orders/' + i + ' 200 in ' + (i % 37) + ' ms');
  setInterval(() => {
    const text = process.env.ORION_REPLICA_INDEX === '0' && existsSync('say') && readFileSync('say', 'utf8');
    if (text) { rmSync('say'); console.log(text); }
  }, 20);`;

let cluster: Cluster;
let browser: Browser;
let client: OrionClient;
let credentials: { readonly ca: string; readonly token: string };
let home: string;
const tabs: Tab[] = [];

const say = (text: string): void => writeFileSync(join(cluster.directory, 'services/talk/say'), text);
const statusOf = (page: Page, path: string, method = 'GET'): Promise<number> =>
  page.evaluate(`fetch('${path}', {
    method: '${method}',
    headers: { 'orion-cookie-key': localStorage.getItem('orion.cookie-key') },
  }).then(({ status }) => status)`);

function figure(text: string): void {
  if (WEB_FIGURES !== undefined) process.stdout.write(`${text}\n`);
}

async function newPage(options?: BrowserContextOptions): Promise<Page> {
  const tab = await openTab(browser, options);
  tabs.push(tab);
  return tab.page;
}

async function logIn(page: Page, token: string): Promise<void> {
  await page.getByLabel('Access token').fill(token);
  await button(page, 'Log in').click();
}

async function open(path: string, token = credentials.token): Promise<Page> {
  const page = await newPage();
  await page.goto(home + path);
  await logIn(page, token);
  await button(page, 'Log out').waitFor();
  return page;
}

async function checkScreen(page: Page, name: string): Promise<void> {
  expect(await screenDefects(page, name)).toEqual([]);
}

async function connect(page: Page): Promise<void> {
  await button(page, 'Connect').click();
  await see(page, 'Connected to talk/');
}

describe.skipIf(!hasChromium)('the dashboard of a locked cluster', () => {
  beforeAll(async () => {
    const started = await startLocked({ hosts: ['127.0.0.1', '127.0.0.2', '127.0.0.3'] });
    ({ cluster } = started);
    credentials = { ca: started.signer.certificate, token: await tokenFor(cluster, 'ann') };
    client = new OrionClient({ peers: cluster.peerUrls(), ...credentials, deadlineMs: 60_000 });
    home = cluster.peer('peer-1').api.replace('http:', 'https:');
    const env = { HOME: cluster.directory }; // The shell of the terminal leaves the developer's start-up files and history alone.
    const manifest = cluster.manifest('talk', [{ name: 'talk', script: talker, replicas, env }]);
    await client.apply(JSON.stringify(manifest), { format: 'json' });
    browser = await launchBrowser();
    await cluster.untilRuns('talk', replicas);
  });

  afterEach(async () => {
    const closed = tabs.splice(0);
    await Promise.all(closed.map(({ page }) => page.context().close()));
    const errors = closed.flatMap((tab) => tab.errors);
    if (errors.length > 0) throw new Error(errors.join('\n'));
  });

  afterAll(async () => {
    await cluster.stop();
    await browser.close();
  });

  test('a token starts a session that is renewed and survives a reload, until the logout', async () => {
    const page = await newPage();
    const cookies = () => page.context().cookies();
    await page.clock.install();
    await page.goto(`${home}/services/talk`);
    await logIn(page, 'not.a.token');
    await see(page, 'This token is not valid');
    await checkScreen(page, 'login');
    await logIn(page, credentials.token);
    await page.getByRole('heading', { name: 'talk' }).waitFor();
    const first = await cookies();
    expect(first).toMatchObject([{ httpOnly: true, secure: true, sameSite: 'Strict' }]);
    expect(JSON.stringify(await page.context().storageState())).not.toContain(credentials.token);

    await page.clock.fastForward(limits.sessionIdleMs / 2);
    await cluster.until('the cookie is renewed', async () => (await cookies())[0]?.value !== first[0]?.value);
    await page.reload();
    const key = await page.evaluate<string>("localStorage.getItem('orion.cookie-key')");
    await button(page, 'Log out').click();
    await see(page, 'Log in to orion');
    await page.context().addCookies(first);
    await page.evaluate(`localStorage.setItem('orion.cookie-key', '${key}')`);
    await cluster.until('a copy of it is refused', async () => (await statusOf(page, '/api/whoami')) === 401);
  });

  test('the link of `orion ui` logs in once, on whichever peer', async () => {
    const env = { ORION_TOKEN: credentials.token, ORION_CA: credentials.ca };
    const { stdout } = await orion(['ui', '--print', '--peers', cluster.peer('peer-2').api], env);
    const link = new URL(stdout);
    const page = await newPage();
    await page.goto(link.href);
    await button(page, 'Log out').waitFor();
    expect(page.url()).toBe(`${link.origin}/`);
    await page.goto(`${home}/${link.hash}`);
    await see(page, 'This link was used already');
  });

  test('a cluster on loopback explains why it has no code for a phone', async () => {
    await cluster.atHighestLevel();
    const page = await open('/');
    await button(page, 'Log in a phone').click();
    await see(page, 'only loopback addresses');
    expect(await page.getByRole('img', { name: 'QR code' }).count()).toBe(0);
  });

  test('the overview needs only the files of index.html, a session and one list', async () => {
    const page = await newPage();
    const needed = new Set(['/', ...firstView().files, '/api/session', '/api/objects']);
    await page.route(
      ({ pathname }) => !needed.has(pathname),
      () => {},
    ); // All other requests hang.
    await page.goto(home + (await client.loginLink()).path, { waitUntil: 'commit' });
    await see(page.getByRole('main'), 'talk');
    expect(await page.getByRole('heading', { level: 1 }).innerText()).toBe('Overview');
  });

  test('the page becomes live on a link whose round trip takes more than a second', async () => {
    const { proxy, close } = await startSlowLink(cluster.peerUrls(), {
      roundTripMs: 1_100,
      megabitsPerSecond: 10,
    });
    onTestFinished(close);
    const page = await newPage({ proxy });
    await page.goto(home + (await client.loginLink()).path);
    await see(page, /^from peer-\d$/);
    expect(await page.getByRole('main').innerText()).toContain('talk');
  });

  test('a read-only session cannot write, and ends when its token is revoked', async () => {
    const { token } = await client.createToken({ name: 'guest', role: 'readonly' });
    await new OrionClient({ peers: [home], ...credentials }).get('tokens', 'guest'); // This peer has it now.
    const page = await open('/services/talk/logs', token);
    await see(page, 'GET /orders/');
    expect(await statusOf(page, '/api/services/talk', 'DELETE')).toBe(403);
    await client.delete('tokens', 'guest');
    await see(page, 'Your session has ended');
  });

  test('the palette offers a developer no command on nodes and peers', async () => {
    const { token } = await client.createToken({ name: 'dev', role: 'developer' });
    const page = await open('/services', token);
    await see(page, 'talk');
    await see(page, /^from peer-\d$/); // The page learns the names of peers after the objects.
    await page.keyboard.press('Control+k');
    const field = page.getByRole('dialog').getByRole('combobox');
    for (const line of ['drain node-1', 'delete node/node-1', 'delete peer-2', 'promote peer-2']) {
      await field.fill('delete service/talk');
      await see(page, 'delete KIND/NAME');
      await field.fill(line);
      await page.getByText('delete service/talk').waitFor({ state: 'detached' });
      expect(await page.getByRole('dialog').getByRole('option').allTextContents()).toEqual([]);
    }
  });

  test('a page on another port of the same host can neither read nor write with the cookie', async () => {
    const { certificates = [], privateKey } = present(cluster.security, 'the cluster is locked');
    const page = await open('/');
    expect(await statusOf(page, '/api/services')).toBe(200);
    // The site's server receives the cookie, so the cookie alone must not be valid.
    expect(await readsFrom(page, home)).toEqual([false, false]);
    // One without a key is still limited to the peer's own pages.
    const login = { method: 'POST', headers: { authorization: `Bearer ${credentials.token}` } };
    await page.evaluate(`fetch('/api/session', ${JSON.stringify(login)})`);
    expect(await readsFrom(page, home)).toEqual([true, true]);
    await page.goto(await startSite({ cert: certificates.join('\n'), key: privateKey }));
    expect(await readsFrom(page, home)).toEqual([false, false]);
    await page.evaluate(
      `fetch('${home}/api/services/talk/stop', { method: 'POST', mode: 'no-cors', credentials: 'include' }).catch(() => {})`,
    );
    expect((await client.get('services', 'talk')).spec.stopped).toBeUndefined();
  });

  test('the editor completes and validates, and applies only the plan that the user saw', async () => {
    const page = await open('/apply');
    const field = page.getByRole('textbox', { name: 'Manifest' });
    await see(page, 'Ctrl Space');
    await field.fill((await field.inputValue()).replace(/\s+replicas: 1\n/, ''));
    await page.keyboard.type('\nre');
    await page.getByRole('option', { name: /^resources/ }).waitFor();
    await checkScreen(page, 'completion');
    await page.keyboard.type('p\nx');
    await button(page, 'Line 10').waitFor();
    await checkScreen(page, 'problems');
    await page.keyboard.press('Backspace');
    await page.keyboard.type('0');
    await button(page, 'Plan').click();
    await button(page, 'Apply').click();
    await page.getByRole('link', { name: 'service/clock' }).waitFor();

    await field.fill((await field.inputValue()).replace('replicas: 0', 'replicas: 2'));
    await button(page, 'Plan').click();
    await see(page, '- spec.replicas: 0');
    await checkScreen(page, 'plan');
    await client.scale('clock', 1);
    await button(page, 'Apply').click();
    await see(page, '- spec.replicas: 1');
    expect((await client.get('services', 'clock')).spec.replicas).toBe(1);
    await button(page, 'Apply').click();
    await page.getByRole('heading', { name: 'Applied' }).waitFor();
    expect((await client.get('services', 'clock')).spec.replicas).toBe(2);
  });

  test('logs are merged, followed and searched, and show markup as text and escapes as colours', async () => {
    const page = await open('/services/talk/logs?tail=10000');
    // At least: an election may add a line of orion's own, and other tests add theirs.
    const untilLines = (count: number): Promise<number> =>
      cluster.until(`the page has ${count} lines`, async () => {
        const text = await page.getByText(/^[\d,]+ lines?$/).innerText();
        const shown = Number(text.replaceAll(/\D/g, ''));
        return shown >= count && shown;
      });
    await untilLines(logLines);
    say('<img src=x onerror=alert(1)> \x1b[31mred');
    await see(page, '<img src=x onerror=alert(1)> red');
    await see(page.locator('.log-line .bad'), /^red$/);
    expect(await page.locator('.log-line').count()).toBeLessThan(100);

    // Both keys have their effect at once: no animation can get lost.
    for (const [key, isFollowing] of Object.entries({ Home: 'false', End: 'true' })) {
      await page.getByRole('log').press(key);
      expect(await button(page, 'Follow').getAttribute('aria-pressed')).toBe(isFollowing);
    }
    await page.getByRole('log').press('Home');
    await see(page, 'GET /orders/1 200');
    const before = await untilLines(logLines + 1);
    say('{"level":"error","msg":"late"}');
    await untilLines(before + 1);
    expect(await button(page, 'Follow').getAttribute('aria-pressed')).toBe('false');
    for (const pixels of WEB_FIGURES === undefined ? [] : [100, logLines / 4]) {
      figure(`${(await frameMs(page, pixels)).toFixed(1)} ms per frame of ${pixels} px`);
    }
    await button(page, 'Follow').click();
    await see(page, '"late"');

    await page.getByLabel('Search logs').fill('ORDERS/77 ');
    await see(page, new RegExp(`^${replicas} matching lines$`));
    // The loaded lines match first. The page then loads the matches of the whole log.
    await cluster.until(
      'each replica has a match',
      async () => new Set(await page.locator('.log-replica').allTextContents()).size === replicas,
    );
    await checkScreen(page, 'logs');
  });

  test('the log of requests opens from the log of one replica', async () => {
    const page = await open('/services/talk/logs?replica=1');
    await see(page, 'GET /orders/');
    const answer = page.waitForResponse((response) => response.url().includes('access=true'));
    await page.getByLabel('Kind of log').selectOption('Requests');
    expect((await answer).status()).toBe(200);
  });

  test('the terminal runs a shell with colours under the strict policy, and tells its exit code', async () => {
    const page = await open('/services/talk/exec?replica=1');
    await connect(page);
    await page.keyboard.insertText(
      String.raw`printf '\033[38;2;255;200;0m%s\033[0m\n' is-$ORION_REPLICA_INDEX`,
    );
    await page.keyboard.press('Enter');
    await see(page, 'is-1');
    const style = `getComputedStyle([...document.querySelectorAll('.xterm-rows span')].find((one) => one.textContent === 'is-1'))`;
    expect(await page.evaluate(`[${style}.color, ${style}.display]`)).toEqual([
      'rgb(255, 200, 0)',
      'inline-block',
    ]);
    await page.keyboard.type('exit 3\n');
    await see(page, 'exited with code 3');
    await checkScreen(page, 'terminal');
  });

  test.each(['pause', 'kill'] as const)(
    'after a %s of its peer, the page goes on with another one',
    async (fault) => {
      const peer = cluster.peer('peer-1');
      const page = await open('/services/talk/exec');
      await button(page, 'Connect').waitFor();
      await page.getByRole('link', { name: 'Logs', exact: true }).click();
      await see(page, 'GET /orders/');
      const role = (await cluster.leader()) === peer ? 'leader' : 'follower';
      const startMs = performance.now();
      page.on('response', (response) => {
        if (!response.url().includes('/api/watch') || !response.ok()) return;
        figure(`watch moved ${Math.round(performance.now() - startMs)} ms after a ${fault} of the ${role}`);
      });
      await peer[fault]();
      onTestFinished(() => {
        if (fault === 'pause') peer.resume();
        else peer.start();
        return cluster.ready();
      });
      say(`after the ${fault}`);
      await see(page, `after the ${fault}`);
      if (fault === 'pause') {
        // The page hides its data at once, although the logout waits for the silent peer.
        await button(page, 'Log out').click();
        return see(page, 'Logging out');
      }

      await page.goBack();
      await connect(page);
      await button(page, 'Log out').click();
      await see(page, 'Log in to orion');
      expect(await page.getByText('could not record').count()).toBe(0);
    },
  );
});

/** Processor time of the page's main thread per frame, while it scrolls by `pixels` in each. */
async function frameMs(page: Page, pixels: number): Promise<number> {
  const frames = 50;
  const devtools = await page.context().newCDPSession(page);
  await devtools.send('Performance.enable', { timeDomain: 'threadTicks' });
  await page.evaluate(`(async () => {
    for (let i = 0; i < ${frames}; i += 1) {
      document.querySelector('[role=log]').scrollBy(0, ${pixels});
      await new Promise(requestAnimationFrame);
    }
  })()`);
  const { metrics } = await devtools.send('Performance.getMetrics');
  await devtools.detach();
  return ((metrics.find(({ name }) => name === 'TaskDuration')?.value ?? Number.NaN) * 1_000) / frames;
}
