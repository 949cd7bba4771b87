// The dashboard in Chromium against one real cluster.

import type { Browser, Locator, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import { serverCertificate } from '../certificates/pebble.ts';
import { orion } from '../cli/terminal.ts';
import type { Peer } from '../e2e/peer.ts';
import { until } from '../e2e/until.ts';
import { journey } from '../journey.ts';
import {
  button,
  hasChromium,
  launchBrowser,
  overflowOf,
  screenDefects,
  see,
  setHidden,
  violations,
  visit,
} from './browser.ts';
import { deploy, logIn, type Shop, startShop } from './shop.ts';

/** Each URL with a text that it shows once its data has arrived. */
const views: readonly (readonly [string, string | RegExp])[] = [
  ['/', '3/3 voters, can lose 1'],
  ['/apps', 'shop.localhost'],
  ['/apps/shop', 'The service transcoder fits on no machine.'],
  ['/apps/shop/logs', 'mailer/0'],
  ['/apps/shop/data', 'This app has no volumes'],
  ['/map', 'shop.localhost'],
  ['/services/web/events', 'Timeline'],
  ['/services/web/top', 'web/0'],
  ['/services/web/yaml', 'resourceVersion'],
  ['/services', 'transcoder'],
  ['/services/web', 'GET /healthz'],
  ['/services/web/history', '+ env.VERSION: "2.4.1"'],
  ['/services/api/history', '5e1f5e1 Style <button> in 2.4.0 (Ada)'],
  ['/services/web/manifest', 'replicas: 3'],
  ['/services/transcoder/why', 'fits 0 of 3 nodes'],
  ['/replicas', 'api/1'],
  ['/jobs', 'never ran'],
  ['/queues', 'invoices'],
  ['/top', 'mailer/0'],
  ['/nodes', 'node-3'],
  ['/nodes/node-1', '127.0.0.1'],
  ['/nodes/node-1/plan', /^(node-[23]|nowhere|None of its replicas.*)$/],
  ['/routes', 'shop.localhost'],
  ['/certificates', 'shop.localhost'],
  ['/settings', 'motd'],
  ['/secrets', 'stripe-key'],
  ['/events?filter=service/', /^Normal$/], // no particular one: the leader may drop events
  ['/cluster', 'follower'],
  ['/cluster/peer-2/yaml', 'voter: true'],
  ['/runs', 'No runs yet'],
  ['/repositories', 'No repositories'],
  ['/volumes', 'No volumes'],
  ['/backups', 'No backups'],
  ['/images', 'No images'],
  ['/backuptargets', 'No backup targets'],
  ['/releases', 'No releases'],
  ['/upgrades', 'No upgrade'],
  ['/addresses', 'No shared address'],
  ['/alerts', 'Silences'],
  ['/silences', 'No silences'],
  ['/channels', 'No channels'],
  ['/plugins', 'No plugins'],
  ['/audit', 'updated service/web'],
  ['/tokens', 'admin'],
];

journey(
  'the dashboard (needs chromium)',
  (step) => {
    let shop: Shop;
    let browser: Browser;
    let page: Page;
    let errors: readonly string[];
    /** The peer that served the page. */
    let origin: Peer;

    const expectText = (text: string | RegExp, within = page.locator('main')): Promise<void> =>
      see(within, text);
    const dialog = (): Locator => page.getByRole('dialog');
    const expectHeading = (name: string): Promise<void> =>
      page.getByRole('heading', { level: 1, name, exact: true }).waitFor();

    async function command(line: string): Promise<void> {
      await page.keyboard.press('Control+k');
      await dialog().getByRole('combobox').fill(line);
      await page.keyboard.press('Enter');
    }

    beforeAll(async () => {
      await Promise.all([
        startShop().then((one) => (shop = one)),
        launchBrowser().then((one) => (browser = one)),
      ]);
      await shop.client.putSetting('motd', 'hello');
      await shop.client.putSecret('stripe-key', 'never shown');
      await shop.client.queue('invoices').push('17');
      await deploy(shop, '2.4.0');
      origin = await shop.cluster.leader();
      [{ page, errors }] = await Promise.all([
        logIn(browser, { api: origin.api, token: shop.token }, { timezoneId: 'Asia/Kolkata' }),
        deploy(shop, '2.4.1'),
      ]);
    });

    afterEach(() => expect(errors).toEqual([]));

    afterAll(async () => {
      await browser?.close();
      await shop?.cluster.stop();
    });

    step('graphs mark deployments in local time', async () => {
      const { time } = present((await shop.client.revisions('web')).items[0], 'web has a revision');
      const local = new Date(time).toLocaleTimeString('en-GB', {
        timeZone: 'Asia/Kolkata',
        timeStyle: 'short',
      });
      await visit(page, '/services/web');
      expect(await page.getByRole('img', { name: 'Memory' }).getAttribute('aria-label')).toMatch(
        new RegExp(`deployed r2 at [^;]*${local}`),
      );
    });

    step('graphs can show a day', async () => {
      await visit(page, '/services/web');
      const [response] = await Promise.all([
        page.waitForResponse((one) => one.url().endsWith('/usage?range=24h') && one.status() === 200),
        page.getByRole('group', { name: 'Range of the graphs' }).getByRole('button', { name: '24h' }).click(),
      ]);
      expect(await response.json()).toMatchObject({ stepSeconds: 300 });
      await page.getByRole('img', { name: 'Memory' }).waitFor();
    });

    step.for(views)(
      '%s shows its data, is accessible in both themes, and fits a phone',
      async ([path, text]) => {
        await visit(page, path);
        await expectText(text);
        expect(await screenDefects(page)).toEqual([]);
      },
    );

    step('at 200 % zoom every view fits the window, graphs are sharp, and a dialog works', async () => {
      // A window of 1280 by 800 pixels has half as many CSS pixels then, each twice as large.
      const zoom = { viewport: { width: 640, height: 400 }, deviceScaleFactor: 2 };
      const { page: zoomed } = await logIn(browser, { api: origin.api, token: shop.token }, zoom);
      for (const [path, text] of [
        ...views,
        ['/apply', 'Ctrl Space'],
        ['/services/web/exec', 'Not connected'],
        ['/services/web/logs', 'listening'],
      ] as const) {
        await visit(zoomed, path);
        await see(zoomed.locator('main'), text);
        expect(await overflowOf(zoomed), `at ${path}`).toBeLessThanOrEqual(0);
      }
      await visit(zoomed, '/services/web');
      // Each sample replaces the canvas, so both sizes are read in one turn of the page.
      const density = await until('a graph is shown', () =>
        zoomed.evaluate<number | undefined>(
          `[...document.querySelectorAll('canvas')].map((one) => one.height / one.clientHeight).find(Number.isFinite)`,
        ),
      );
      expect(density).toBe(2);
      await button(zoomed, 'Delete').click();
      expect(await violations(zoomed)).toEqual([]);
      await button(zoomed, 'Back').click();
      await zoomed.close();
    });

    step(
      'the table of events says that the newest is first, and a new order starts on the first page',
      async () => {
        await visit(page, '/events?page=2');
        const order = (): Promise<string | null> =>
          page.getByRole('columnheader', { name: 'Time' }).getAttribute('aria-sort');
        expect(await order()).toBe('descending');
        await button(page, 'Time').click();
        expect(await order()).toBe('ascending');
        expect(page.url()).not.toContain('page=');
      },
    );

    step('a phone has a menu, and the dark theme is accessible and outlasts a reload', async () => {
      await page.setViewportSize({ width: 360, height: 720 });
      await button(page, 'Menu').click();
      await page.getByLabel('Theme').selectOption('dark');
      await page.getByRole('link', { name: 'Apps', exact: true }).click();
      await button(page, 'Log out').waitFor({ state: 'hidden' });
      await page.reload();
      await expectText('shop.localhost');
      expect(await page.evaluate('getComputedStyle(document.body).colorScheme')).toBe('dark');
      expect(await violations(page)).toEqual([]);
      await page.setViewportSize({ width: 1280, height: 800 }); // the remaining tests run in the dark theme
    });

    step('a wrong URL says what is missing', async () => {
      await visit(page, '/services/%zz');
      await expectText('There is no service/%zz');
      await visit(page, '/services?page=-3&sort=x&filter=(');
      await expectHeading('Apps');
      await visit(page, '/nowhere');
      await expectHeading('Not found');
    });

    step('the keyboard alone finds a service and scales it', async () => {
      await page.keyboard.type('1/mail\n');
      expect(await page.evaluate('location.href')).toContain('/services?filter=mail');
      await page.keyboard.type('Smany\n');
      await expectText('"many" is not a number of replicas', dialog());
      expect(await violations(page)).toEqual([]);
      await page.keyboard.press('Control+a');
      await page.keyboard.type('2\n');
      await expectText('2/2');
      await page.keyboard.press('v'); // the focus has returned to the row
      await expectText('Revision 1');
    });

    step('single-key shortcuts can be turned off', async () => {
      await page.keyboard.press('?');
      await dialog().getByRole('checkbox').uncheck();
      expect(await violations(page)).toEqual([]);
      await page.keyboard.press('Escape');
      await page.keyboard.press('3');
      expect(await page.locator('h1').textContent()).toBe('mailer');
    });

    step('the palette runs commands, and a destructive one names its target and effect', async () => {
      await command('delete mailer');
      await expectText('service/mailer: 2 running replicas will stop', dialog());
      await page.keyboard.press('Enter'); // on Back
      await command('scale mailer 1');
      await expectText('1 process will stop', dialog());
      await page.keyboard.press('y');
      await expectText('Scale service/mailer to 1: accepted', page.locator('body'));
      await page.keyboard.press('Control+k');
      expect(await violations(page)).toEqual([]);
      await page.keyboard.type('web\n');
      await expectHeading('web');
      await command('start web'); // not "Restart web"
      await expectText('Start service/web: accepted', page.locator('body'));
    });

    step('undo brings a revision back', async () => {
      await page.getByRole('link', { name: 'History' }).click();
      await button(page, 'Undo to revision 1').click();
      await expectText('service/web: from revision 2 back to revision 1', dialog());
      await button(dialog(), 'Undo').click();
      await expectText('+ env.VERSION: "2.4.0"', page.getByRole('region', { name: 'Revision 3' }));
      expect((await shop.client.get('services', 'web')).spec.env).toEqual({ VERSION: '2.4.0' });
    });

    step('a job runs on demand, and its run shows its result and its log', async () => {
      await visit(page, '/jobs/backup');
      await button(page, 'Run').click();
      await button(dialog(), 'Run').click();
      await page.getByRole('link', { name: 'backup-1' }).click();
      await expectText(/^succeeded$/);
      expect(await violations(page)).toEqual([]);
      await page.getByRole('link', { name: 'Logs' }).click();
      await expectText('saved 1204 orders', page.getByRole('region', { name: 'Logs', exact: true }));
      await visit(page, '/jobs/backup/why');
      await expectText(/backup-1.*succeeded/);
    });

    step('Edit opens a manifest that changes nothing', async () => {
      await command('edit api');
      await dialog().getByRole('link', { name: 'Edit all fields as YAML' }).click();
      const text = await page.locator('main textarea').inputValue();
      const { changes } = await shop.client.apply(text, { format: 'yaml', dryRun: true });
      expect(changes).toMatchObject(['api', 'shop'].map((name) => ({ name, action: 'unchanged' })));
    });

    step('a form does not overwrite the change of another user, and keeps the input', async () => {
      await visit(page, '/settings/motd');
      await button(page, 'Set').click();
      await page.getByLabel('Value').fill('mine');
      await shop.client.putSetting('motd', 'theirs');
      await button(page, 'Save').click();
      await expectText('Another user has changed setting/motd', dialog());
      expect(await page.getByLabel('Value').inputValue()).toBe('mine');
      await button(page, 'Cancel').click();
      await expectText('theirs');
    });

    step('markup and terminal escapes are text in the page and in the CLI', async () => {
      const markup = '<b id=injected>bold</b>';
      const text = `${markup}\u001B[2J\u202E`;
      await button(page, 'Set').click();
      await page.getByLabel('Value').fill(text);
      await button(page, 'Save').click();
      const script = 'console.log(process.argv[2]); process.exit(1);';
      const manifest = shop.cluster.manifest('odd', [
        { name: 'odd', script, more: { args: [text], restart: 'never' } },
      ]);
      await shop.client.apply(JSON.stringify(manifest), { format: 'json' });
      const failed = await until('its replica has failed', async () =>
        (await shop.client.list('assignments')).items.find(
          ({ spec, status }) => spec.service === 'odd' && status.state === 'failed',
        ),
      );
      for (const path of [
        '/settings/motd',
        `/replicas/${failed.metadata.name}`,
        '/services/odd',
        `/nodes/${encodeURIComponent(text)}`,
      ]) {
        await visit(page, path);
        await expectText(markup);
        expect(await page.locator('#injected').count()).toBe(0);
        expect(await page.locator('body').textContent()).not.toMatch(/(?!\n)[\p{Cc}\u202E]/u);
      }
      for (const args of [
        ['describe', 'service', 'odd'],
        ['describe', 'assignment', failed.metadata.name],
      ]) {
        const { stdout } = await orion([...args, '--peers', origin.api], {
          ORION_TOKEN: shop.token,
          ORION_CA: shop.ca,
        });
        expect(stdout).toContain(markup);
        expect(stdout).not.toMatch(/(?!\n)[\p{Cc}\u202E]/u);
      }
      await shop.client.delete('services', 'odd');
    });

    step('a secret is created, replaced and deleted, but never emptied by mistake', async () => {
      const bytes = async (): Promise<number> => (await shop.client.get('secrets', 'mail-key')).spec.bytes;
      await command('new secret');
      await dialog().getByLabel('Name').fill('mail-key');
      await dialog().getByLabel('Value').fill('two\nlines');
      await button(page, 'Save').click();
      await expectText('Saved secret/mail-key', page.locator('body'));
      expect(await bytes()).toBe(9);
      await visit(page, '/secrets/mail-key');
      await button(page, 'Set').click();
      await button(page, 'Save').click();
      expect(await dialog().locator('textarea:invalid').count()).toBe(1);
      await dialog().getByLabel('Value').fill('new');
      await button(page, 'Save').click();
      await expectText(/^3B$/);
      await button(page, 'Delete').click();
      await button(page, 'Delete 1 secret').click();
      await expectText('There is no secret/mail-key');
    });

    step('a certificate from files is checked, added and replaced', async () => {
      const [first, second] = await Promise.all([serverCertificate(), serverCertificate()]);
      const chainOf = ({ certificate, authority }: typeof first): string =>
        certificate + authority.certificate;
      const save = async (chain: string, key: string): Promise<void> => {
        await dialog().getByLabel('Certificate chain').fill(chain);
        await dialog().getByLabel('Private key').fill(key);
        await button(page, 'Save').click();
      };
      await command('new certificate');
      await dialog().getByLabel('Name').fill('own');
      await save(chainOf(first), second.privateKey);
      await expectText('matches no certificate', dialog());
      await save(chainOf(first), first.privateKey);
      await dialog().waitFor({ state: 'hidden' });
      await visit(page, '/certificates/own');
      await button(page, 'Replace').click();
      await save(chainOf(second), second.privateKey);
      await dialog().waitFor({ state: 'hidden' });
      expect((await shop.client.get('certificates', 'own')).status.chain).toContain(
        second.certificate.trim(),
      );
    });

    step('a read-only user gets no action, and loses access when the token is revoked', async () => {
      await command('new token');
      await dialog().getByLabel('Name').fill('guest');
      await button(page, 'Create').click();
      const token = await page.getByLabel('Copy the token now').inputValue();
      await button(page, 'Done').click();
      const { page: guest } = await logIn(browser, { api: origin.api, token });
      for (const [path, text] of [
        ['/nodes/node-1/yaml', 'kind: Node'],
        ['/settings/motd', 'Used by'],
        ['/services/web/history', 'a value that your role does not see'],
      ] as const) {
        await visit(guest, path);
        await expectText(text, guest.getByRole('main'));
        expect(await guest.getByRole('main').getByRole('button').allTextContents()).toEqual([]);
      }
      for (const path of ['/settings', '/events', '/services/web/top']) {
        await visit(guest, path);
        expect(await guest.getByRole('link', { name: /Deploy|Terminal|Secrets|Tokens|Audit/ }).count()).toBe(
          0,
        );
      }
      await guest.keyboard.type('S:scale web 9');
      await expectText('Nothing matches', guest.getByRole('dialog'));
      await command('revoke guest');
      await button(page, 'Revoke 1 token').click();
      await guest.getByLabel('Access token').waitFor();
      await guest.close();
    });

    step('a drain says where the replicas will go, and empties the node', async () => {
      await visit(page, '/nodes/node-3');
      await button(page, 'Drain').click();
      await expectText(/\w+\/\d moves to another node, probably node-[12]/, dialog());
      expect(await violations(page)).toEqual([]);
      await button(page, 'Drain node/node-3').click();
      await expectText(/^drained$/);
      await button(page, 'Uncordon').click();
      await button(page, 'Cordon').waitFor();
    });

    step('a rebalance shows its moves, and makes them although the page is reloaded', async () => {
      await until('a move is due', async () => (await shop.client.planRebalance()).moves.length > 0);
      await visit(page, '/nodes');
      await button(page, 'Rebalance').click();
      await expectText('to node-3', dialog());
      await button(dialog(), 'Rebalance').click();
      await button(page, 'Stop after this move').waitFor();
      await page.reload();
      await until('the rebalance is complete', async () =>
        (await shop.client.listAll('events')).items.some(({ spec }) => spec.reason === 'Rebalanced'),
      );
      expect((await shop.client.planRebalance()).moves).toEqual([]);
    });

    step('a rollout with a canary is paused, resumed, promoted, and aborted', async () => {
      const rollOut = async (version: string): Promise<void> => {
        const more = { rollout: { healthySeconds: 0, canary: { replicas: 1, manual: true } } };
        const beta = {
          name: 'beta',
          script: 'setInterval(() => {}, 1e6)',
          replicas: 2,
          env: { version },
          more,
        };
        await shop.client.apply(JSON.stringify(shop.cluster.manifest('beta', [beta])), { format: 'json' });
      };
      const untilComplete = (revision: number): Promise<void> =>
        expectText(/^complete$/, page.getByRole('region', { name: `Revision ${revision}` }));
      await rollOut('1');
      await visit(page, '/services/beta/history');
      await untilComplete(1);
      await rollOut('2');
      for (const name of ['Pause rollout', 'Resume rollout', 'Promote canary'])
        await button(page, name).click();
      await untilComplete(2);
      await rollOut('3');
      await expectText('Revision 3');
      await button(page, 'Abort rollout').click();
      await expectText('service/beta: revision 3 is rolled back', dialog());
      await button(dialog(), 'Abort rollout').click();
      await untilComplete(4);
      expect((await shop.client.get('services', 'beta')).spec.env).toEqual({ version: '2' });
      await shop.client.delete('services', 'beta');
    });

    step('a hidden tab closes its watch, and catches up when it is shown', async () => {
      await visit(page, '/settings');
      await Promise.all([
        page.waitForEvent('requestfailed', (request) => request.url().includes('/api/watch')),
        setHidden(page, true),
      ]);
      await shop.client.putSetting('while-hidden', 'x');
      await setHidden(page, false);
      await expectText('while-hidden');
    });

    step('the page goes on when the leader that served it is killed', async () => {
      await until(
        'it leads',
        async () =>
          (await shop.cluster.leader()) === origin || void (await shop.client.transferLeadership(origin.id)),
      );
      await origin.kill();
      await shop.client.putSetting('after-the-kill', 'x');
      await expectText('after-the-kill');
      await command('scale transcoder 2');
      await visit(page, '/');
      await page
        .getByRole('listitem')
        .filter({ hasText: 'The service transcoder' })
        .locator('summary')
        .click();
      await expectText('0/2');
      await expectText('2/3 voters, can lose 0');
    });

    step('without any peer the page keeps its data and shows its age, and recovers by itself', async () => {
      await visit(page, '/services/web/history');
      await expectText('Revision 3');
      await Promise.all(shop.cluster.peers.map((peer) => peer.kill()));
      // After 10 s the view asks for its revisions again, and gets no answer.
      await page.evaluate(
        '{ const now = performance.now.bind(performance); performance.now = () => now() + 10_000 }',
      );
      await expectText(/STALE (1[2-9]|[2-9]\d|\d{3,}) s/);
      await expectText('Revision 3');
      await visit(page, '/');
      await expectText('The service transcoder');
      expect(await violations(page)).toEqual([]);
      for (const peer of shop.cluster.peers) peer.start();
      await expectText('3/3 voters, can lose 1');
      await page.getByText('STALE').first().waitFor({ state: 'detached' });
    });
  },
  { skip: !hasChromium },
);
