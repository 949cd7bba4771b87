// The packed extension in code-server, against secure clusters.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect } from 'vitest';
import { orion } from '../cli/terminal.ts';
import { federate } from '../federation/rig.ts';
import { journey } from '../journey.ts';
import { VolumeRig } from '../volumes/rig.ts';
import { button, hasChromium, launchBrowser, openTab, see } from '../web/browser.ts';
import { type CodeServer, hasCodeServer, startCodeServer, Workbench } from './code-server.ts';

const manifest = `apiVersion: orion/v1
kind: Config
metadata: { name: shop }
spec:
  services:
    - name: storefront
      source: .
      command: node server.js
      ports: [{ name: http }]
      rollout: { healthySeconds: 0 }
  jobs:
    - name: orders
      source: .
      command: echo exported 12 orders
    - name: invoices
      after: [orders]
      source: .
      command: cat
`;

const server = `require('node:http')
  .createServer((request, response) => response.end('welcome'))
  .listen(process.env.PORT, '127.0.0.1', () => console.log('open for orders'));`;

let directory: string;
let home: VolumeRig;
let cabin: VolumeRig;
let codeServer: CodeServer;
let browser: Browser;
let page: Page;
let code: Workbench;

const servicesOf = async ({ client }: VolumeRig): Promise<readonly string[]> =>
  (await client.listAll('services')).items.map(({ metadata }) => metadata.name);

journey(
  'the extension',
  (step) => {
    beforeAll(async () => {
      directory = mkdtempSync(join(tmpdir(), 'orion-code-'));
      const project = join(directory, 'shop');
      mkdirSync(project);
      writeFileSync(join(project, 'orion.yaml'), manifest);
      writeFileSync(join(project, 'server.js'), server);
      writeFileSync(join(project, 'new.orion.yaml'), '');
      writeFileSync(
        join(project, 'orion.toml'),
        'apiVersion = "orion/v1"\r\nkind = "Config"\r\n[metadata]\r\n',
      );
      // VS Code replaces the HTTP agent of requests, except of those to 127.0.0.1.
      home = await VolumeRig.start({ agents: 1, hosts: ['127.0.0.2'] });
      await orion(['login', ...home.cluster.peerUrls(), '--name', 'home'], { ...home.env, HOME: directory });
      codeServer = await startCodeServer(directory);
      browser = await launchBrowser(undefined, [
        '--disable-gpu',
        '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
      ]);
      ({ page } = await openTab(browser));
      code = new Workbench(page);
      await page.goto(`${codeServer.url}?folder=${project}`);
      await page.addStyleTag({ content: '* { animation: none !important }' }); // spinners are costly without a GPU
    });

    afterEach(async ({ task }) => {
      if (task.result?.state !== 'skip') await code.screenshot(task.name);
    });

    afterAll(async () => {
      await browser?.close();
      await codeServer?.stop();
      await Promise.all([home?.stop(), cabin?.stop()]);
      rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
    });

    step('applies nothing in an untrusted workspace', async () => {
      await code.row(/^orion\.yaml/).dblclick();
      await code.lens('Trust this workspace').waitFor();
      await code.command('orion: Apply Manifest');
      await see(page.locator('.notifications-toasts'), 'this workspace is not trusted');
      expect(await servicesOf(home)).toEqual([]);
      await code.command('Notifications: Clear All Notifications');
      await code.lens('Trust this workspace').click();
      await button(page, 'Trust').click();
      await see(page, 'You trust this folder');
      await page.getByRole('button', { name: 'Close Modal Editor' }).click();
      await code.lens('Apply to home').waitFor();
    });

    step('reports errors as the user types, and completes fields and pipelines', async () => {
      await code.command('Problems: Focus on Problems View');
      await code.row(/^orion\.toml/).dblclick();
      await code.row(/metadata\.name.* at line 3 /).waitFor();
      await page.locator('.monaco-editor.focused[data-uri$="orion.toml"]').waitFor();
      await page.keyboard.press('Control+End');
      await code.complete('na', 'name');
      await see(page.locator('.view-lines'), 'name =');
      await code.command('View: Revert and Close Editor');

      await code.row(/^new\.orion\.yaml/).dblclick();
      await page.locator('.monaco-editor.focused[data-uri$="new.orion.yaml"]').waitFor();
      await code.complete('pipe', 'orion-pipeline');
      await code.lens('Run load on home').waitFor();
      await page.keyboard.press('Control+End');
      await code.complete('      retr', 'retries');
      await page.keyboard.type('many');
      await code.row(/spec\.jobs\[1\]\.retries.* at line 15 /).waitFor();
      await code.screenshot('diagnostics');
      await code.command('View: Revert and Close Editor');
      await see(page.locator('.markers-panel'), 'No problems have been detected');
      expect(await page.locator('.markers-panel').getByRole('treeitem').count()).toBe(0);
    });

    step('plans, applies and runs from the lenses, and the trees follow', async () => {
      await page.locator('.activitybar').getByRole('tab', { name: 'orion' }).click();
      await code.row('home: selected · 1 node · 0 services').waitFor();
      await code.row(`${home.cluster.agents[0]?.id}: ready`).waitFor();
      await page.locator('.monaco-editor[data-uri$="/orion.yaml"]').waitFor();
      await code.lens('Plan on home').click();
      await see(code.terminal, 'service/storefront: replica 0 on');
      await code.screenshot('plan');
      expect(await servicesOf(home)).toEqual([]);
      await code.lens('Apply to home').click();
      await code.confirm('Apply orion.yaml to home?', 'Apply');
      await code.row('storefront: ready · 1/1').click();
      await code.row('storefront/0: ').waitFor();
      await code.lens('Run orders on home').click();
      await code.confirm('Run orders on home?', 'Run');
      await see(code.terminal, 'exported 12 orders');
      await code.row('invoices: succeeded · after orders').waitFor();
    });

    step('follows logs, opens a shell, forwards ports and explains', async () => {
      await code.rowAction('storefront/0: ', 'Follow Logs');
      await see(code.terminal, 'open for orders');
      await code.rowAction('storefront: ', 'Open Shell (Exec)');
      await see(code.terminal, /[#$]\s*$/);
      await page.keyboard.type('ls\n');
      await see(code.terminal, 'server.js');
      await code.command('orion: Forward Ports');
      await code.pick('storefront');
      await see(code.terminal, 'leads to port http');
      const address = /127\.0\.0\.1:\d+/.exec(await code.terminal.innerText())?.[0];
      expect(await (await fetch(`http://${address}`)).text()).toBe('welcome');
      await code.command('orion: Explain Status (Why)');
      await code.pick('invoices');
      await see(code.terminal, 'job/invoices');
    });

    step('scales and undoes', async () => {
      await code.command('orion: Scale Service');
      await code.pick('storefront');
      await code.answer('Replicas of storefront on home', '2');
      await code.row('storefront: ready · 2/2').waitFor();
      await home.cli('env', 'set', 'storefront', 'SALE=yes', '--wait');
      await code.command('orion: Undo Rollout');
      await code.pick('storefront');
      await code.confirm('from revision 2 back to revision 1', 'Undo');
      await see(page.locator('.notifications-toasts'), 'undo service/storefront on home: revision 3');
      expect((await home.client.get('services', 'storefront')).spec.env).toEqual({});
    });

    step('acts on a member of the federation once it is selected', async () => {
      cabin = await VolumeRig.start({ agents: 0 });
      await federate(home.cluster, cabin.cluster);
      await code.row('home/cabin: connected').click();
      await see(page, 'no services');
      await code.lens('Apply to home/cabin').click();
      await code.confirm('Apply orion.yaml to home/cabin?', 'Apply');
      await code.row(/^storefront: .* 0\/1/).waitFor();
      expect(await servicesOf(cabin)).toEqual(['storefront']);
      await code.lens('Change cluster').click();
      await see(page.locator('.quick-input-list'), 'home/cabin');
      await code.screenshot('member');
      await code.pick('home');
      await code.row('storefront: ready · 2/2').waitFor();
    });

    step('marks its trees while the cluster is unreachable, and recovers', async () => {
      const peer = await home.cluster.leader();
      await peer.kill();
      await see(page, /Out of date/);
      await code.screenshot('unreachable');
      expect(await code.row('storefront: ').count()).toBe(1);
      peer.start();
      await page.getByText('Out of date').first().waitFor({ state: 'hidden' });
    });
  },
  { skip: !hasCodeServer || !hasChromium },
);
