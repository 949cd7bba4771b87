// The tasks that start on the overview: opening an app, asking whether a machine can be lost, and finishing the setup.

import { execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer, get, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Locator, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest';
import { backupLimits } from '../../../src/features/volume-backups/limits.ts';
import type { Node } from '../../../src/model/objects.ts';
import { parseSheet } from '../../../src/platform/recovery-sheet/sheet.ts';
import { freePorts } from '../../e2e/ports.ts';
import { startCluster } from '../../hosts/cluster.ts';
import { canHost, Hosts } from '../../hosts/hosts.ts';
import { hasAddress, sharedAddress } from '../../hosts/router.ts';
import { journey } from '../../journey.ts';
import { madeDirectory } from '../../made-directory.ts';
import { notesService } from '../../volumes/rig.ts';
import { button, hasChromium, launchBrowser, openTab, screenDefects, see, visit } from '../browser.ts';
import { startRig, type TaskRig } from './rig.ts';

const hasRestic = spawnSync('restic', ['version']).status === 0;
const script = `import { createServer } from 'node:http';
  createServer((request, response) => response.end('the wiki')).listen(process.env.PORT, '127.0.0.1');`;

const rowOf = (page: Page, panel: string, name: string): Locator =>
  page
    .getByRole('region', { name: panel, exact: true })
    .getByRole('listitem')
    .filter({ has: page.getByText(name, { exact: true }) });
const stepOf = (page: Page, title: string): Locator => rowOf(page, 'Finish the setup', title);
const lossOf = (page: Page, node: string): Locator => rowOf(page, 'Can I lose a machine?', node);

journey(
  'on a secure cluster',
  (step) => {
    let rig: TaskRig;
    let page: Page;
    let urls: readonly [route: string, port: string];
    let file: string;
    /** Of the first backup target. */
    let password: string;

    const secrets = async (): Promise<readonly string[]> =>
      (await rig.orion.client.listAll('secrets')).items.map(({ metadata }) => metadata.name);

    beforeAll(async () => {
      rig = await startRig({ agents: 2 });
      page = rig.page;
      const { cluster } = rig.orion;
      const [publish] = await freePorts(1);
      const manifest = cluster.manifest('wiki', [
        {
          name: 'wiki-web',
          script,
          more: { everyNode: true, replicas: undefined, ports: [{ name: 'http', publish }] },
        },
        notesService('wiki-db'),
      ]) as { spec: object };
      const routes = [{ host: 'wiki.localhost', service: 'wiki-web', tls: 'off' }];
      file = join(cluster.directory, 'wiki.json');
      writeFileSync(file, JSON.stringify({ ...manifest, spec: { ...manifest.spec, routes } }));
      urls = [`http://wiki.localhost:${rig.ports.http}/`, `http://127.0.0.1:${publish}`];
      await rig.orion.cli('apply', '-f', file, '--wait');
      await cluster.until('the wiki responds', async () => (await fetch(urls[1])).ok);
      await cluster.until('the nodes have reported the ports of their routes', async () =>
        (await cluster.list<Node>('nodes')).every(({ status }) => status.proxy?.routePorts !== undefined),
      );
      await cluster.until('the route responds', async () => {
        const request = get({ host: '127.0.0.1', port: rig.ports.http, headers: { host: 'wiki.localhost' } });
        const [response] = (await once(request, 'response')) as [IncomingMessage];
        return (await text(response)) === 'the wiki';
      });
      await rig.orion.untilCopied('wiki-db');
    });

    afterEach(() => expect(rig.errors).toEqual([]));
    afterAll(() => rig?.stop());

    step('the CLI prints the URLs', async () => {
      const applied = await rig.orion.cli('apply', '-f', file, '--wait');
      for (const url of urls) expect(applied.stderr).toContain(`service/wiki-web is at ${url}\n`);
      for (const command of ['get services', 'get apps', 'get routes -o wide', 'describe service wiki-web'])
        expect((await rig.orion.cli(...command.split(' '))).stdout).toContain(urls[0]);
      expect(JSON.parse((await rig.orion.cli('get', 'app/wiki', '-o', 'json')).stdout)).toMatchObject({
        services: ['wiki-web', 'wiki-db'],
        urls,
      });
    });

    step('one click opens the app, by its route or its port', async () => {
      const app = rowOf(page, 'Apps', 'wiki');
      await see(app, /^ready$/);
      await see(app, 'No backup');
      await see(app, 'Survives its machine after a manual failover');
      for (const url of urls) {
        const clicks = await rig.clicksOf(async () => {
          const [tab] = await Promise.all([
            page.context().waitForEvent('page'),
            app.locator(`[href="${url}"]`).click(),
          ]);
          await see(tab, 'the wiki');
          await tab.close();
        });
        expect(clicks).toBe(1);
      }
      for (const path of ['/services', '/services/wiki-web/logs', '/routes']) {
        await visit(page, path);
        await page.locator(`a[href="${urls[0]}"]`).waitFor();
      }
    });

    step('the overview answers for each machine as the CLI does, and one click has the details', async () => {
      const { node = '', holders: [holder = ''] = [] } = (await rig.orion.volume('wiki-db')).status;
      const expectAnswer = async (name: string, answer: string, reason: RegExp, exitCode: number) => {
        const byApp = reason.source.replaceAll(/(?:volume\\\/)?wiki-db/g, 'wiki');
        await see(lossOf(page, name), new RegExp(byApp, 'i'));
        await see(lossOf(page, name), new RegExp(`^${answer}$`, 'i'));
        await expect
          .poll(() => rig.orion.cli('plan', '--lose', name), { timeout: 120_000 })
          .toMatchObject({
            exitCode,
            stdout: expect.stringMatching(`can ${name} be lost\\? ${answer}: ${reason.source}\n`),
          });
      };
      const clicks = await rig.clicksOf(async () => {
        await expectAnswer(holder, 'yes', /every service would keep running/, 0);
        await expectAnswer(node, 'no', /wiki-db .*down; volume\/wiki-db .*manual failover/, 1);
        await lossOf(page, node).locator('summary').click();
        await see(lossOf(page, node), '“Fail over” on the page of volume wiki db');
      });
      expect(clicks).toBe(1);
      expect(await screenDefects(page, 'overview')).toEqual([]);
      await rig.orion.apply('wiki', [], { volumes: [{ name: 'wiki-db', failover: 'auto' }] });
      await expectAnswer(node, 'mostly', /volume\/wiki-db .*lose the writes.*/, 0);
      await see(lossOf(page, node), `wiki-db/0 to ${holder}`);
    });

    step('a quiet cluster is not asked for plans', async () => {
      // The polls of volumes serve as a clock.
      let pollsSincePlan = 0;
      page.on('request', (request) => {
        if (request.url().includes('/loss')) pollsSincePlan = 0;
        if (request.url().includes('/api/volumes')) pollsSincePlan += 1;
      });
      await expect.poll(() => pollsSincePlan, { timeout: 120_000 }).toBeGreaterThanOrEqual(6);
    });

    step('three clicks add a channel and test it, and its page edits and tests it', async () => {
      const messages: string[] = [];
      const server = createServer((request, response) => {
        void text(request).then((body) => response.end(String(messages.push(`${request.url} ${body}`))));
      }).listen(0, '127.0.0.1');
      onTestFinished(() => void server.close());
      await once(server, 'listening');
      const clicks = await rig.clicksOf(async () => {
        await button(page, 'Add a channel').click();
        await page
          .getByLabel('URL')
          .fill(`http://127.0.0.1:${(server.address() as AddressInfo).port}/private-topic`);
        await button(page, 'Save').click();
        await button(page, 'Send a test').click();
        await page.getByRole('dialog').waitFor({ state: 'hidden' });
      });
      expect(clicks).toBe(3);
      await see(stepOf(page, 'Alert channel'), /^Done$/);
      expect(messages).toContainEqual(expect.stringMatching(/private-topic.*test/is));
      expect((await rig.orion.client.get('channels', 'alerts')).spec).toEqual({
        ntfy: '${secrets.alerts-channel}',
      });

      await visit(page, '/channels/alerts');
      await button(page, 'Edit').click();
      await page
        .getByLabel('URL')
        .fill(`http://127.0.0.1:${(server.address() as AddressInfo).port}/other-topic`);
      expect(await screenDefects(page, 'edit-channel')).toEqual([]);
      await button(page, 'Save').click();
      await button(page.getByRole('dialog'), 'Close').click();
      await button(page, 'Test').click();
      await see(page, /test the channel alerts: sent/i);
      expect(messages).toContainEqual(expect.stringMatching(/other-topic.*test/is));
      await visit(page, '/');
    });

    step('a backup target that is refused leaves no secret', async () => {
      const before = await secrets();
      await button(stepOf(page, 'Backup target'), 'Add a backup target').click();
      await page.getByLabel('Repository').fill('nas');
      await page.getByLabel('I have stored it').check();
      await button(page, 'Save').click();
      await see(page, /repository: write an absolute path/i);
      await page.getByLabel('Repository').fill(`s3:${urls[1]}/bucket`);
      await page.getByLabel('Access key ID').fill('id');
      await page.getByLabel('Secret access key').fill('x'.repeat(backupLimits.secretBytesMax));
      await button(page, 'Save').click();
      await see(page, /credentials: the secret .* is larger/i);
      expect(await screenDefects(page, 'backup-target')).toEqual([]);
      await button(page, 'Cancel').click();
      expect(await secrets()).toEqual(before);
    });

    step.skipIf(!hasRestic)(
      'a target that fails is not done, also after its backups are scheduled',
      async () => {
        const [closed] = await freePorts(1);
        const dialog = page.getByRole('dialog');
        await button(stepOf(page, 'Backup target'), 'Add a backup target').click();
        await page.getByLabel('Repository').fill(`rest:http://127.0.0.1:${closed}/`);
        password = await page.getByLabel('Encryption password').inputValue();
        await page.getByLabel('I have stored it').check();
        await button(page, 'Save').click();
        await see(dialog, /is unreachable.*connection refused.*check its address/);
        await button(dialog, 'Close').click();
        await visit(page, '/volumes');
        await button(page, 'Schedule backups').click();
        await button(page, 'Save').click();
        await see(dialog, /offsite does not work/);
        await button(dialog, 'Cancel').click();
        await visit(page, '/');
        await see(stepOf(page, 'Backup target'), /cannot be used/);
        expect(await stepOf(page, 'Backup target').getByRole('button').allInnerTexts()).toEqual([
          'Edit',
          'Test',
        ]);
        expect(await screenDefects(page, 'failing-target')).toEqual([]);
      },
    );

    step.skipIf(!hasRestic)(
      'two clicks correct it, and make the first backup with its password',
      async () => {
        const repository = madeDirectory(join(rig.orion.cluster.directory, 'offsite'));
        const clicks = await rig.clicksOf(async () => {
          await button(stepOf(page, 'Backup target'), 'Edit').click();
          await page.getByLabel('Repository').fill(repository);
          expect(await screenDefects(page, 'edit-target')).toEqual([]);
          await button(page, 'Save').click();
          await see(page, 'The target offsite works on');
          await see(stepOf(page, 'Backup target'), /^Done$/);
        });
        expect(clicks).toBe(2);
        expect((await rig.orion.volume('wiki-db')).spec.backup).toEqual({ to: 'offsite', isDefault: true });
        await see(rowOf(page, 'Apps', 'wiki'), 'Backed up');
        const args = ['-r', join(repository, 'wiki-db'), '--no-cache', '--no-lock', 'ls', 'latest'];
        const env = { ...process.env, RESTIC_PASSWORD: password };
        expect(execFileSync('restic', args, { env, encoding: 'utf8' })).toContain('notes');
      },
    );

    step.skipIf(!hasRestic)(
      'the recovery sheet is a problem and a step, until it is downloaded',
      async () => {
        const problem = page.getByRole('heading', { name: 'The recovery sheet is missing.' });
        await problem.waitFor();
        expect((await rig.orion.cli('status')).stdout).toContain('The recovery sheet is missing.');
        expect(await screenDefects(page, 'missing-sheet')).toEqual([]);
        await button(stepOf(page, 'Recovery sheet'), 'Get the recovery sheet').click();
        const [download] = await Promise.all([
          page.waitForEvent('download'),
          button(page, 'Download').click(),
        ]);
        const { targets } = parseSheet(readFileSync(await download.path(), 'utf8'), 'sheet.txt');
        expect(targets).toMatchObject([{ name: 'offsite', password }]);
        await see(page.getByRole('dialog'), 'is a directory');
        expect(await screenDefects(page, 'sheet')).toEqual([]);
        await button(page.getByRole('dialog'), 'Close').click();
        await problem.waitFor({ state: 'detached' });
        await see(stepOf(page, 'Recovery sheet'), /^Done$/);
      },
    );

    step.skipIf(!hasRestic)(
      'after a second target, the default stays selected, and the sheet is outdated',
      async () => {
        await visit(page, '/backuptargets');
        await button(page, 'Add a backup target').click();
        await page.getByLabel('Name').fill('attic');
        await page.getByLabel('Repository').fill(madeDirectory(join(rig.orion.cluster.directory, 'attic')));
        await page.getByLabel('I have stored it').check();
        await button(page, 'Save').click();
        await see(page, /attic works on .* not the default/);
        await visit(page, '/volumes');
        await button(page, 'Schedule backups').click();
        const dialog = page.getByRole('dialog');
        expect(await dialog.locator('option:checked').textContent()).toBe('offsite (default)');
        await dialog.getByRole('combobox').selectOption('attic');
        await see(dialog, 'All apps switch from offsite to attic');
        expect(await screenDefects(page, 'default-target')).toEqual([]);
        await button(dialog, 'Cancel').click();
        await visit(page, '/');
        await see(stepOf(page, 'Recovery sheet'), /is outdated/);
      },
    );

    step('the step for voters has its command', async () => {
      expect(await stepOf(page, 'Three voters').locator('code').innerText()).toBe(
        'orion cluster invite --install',
      );
    });
  },
  { skip: !hasChromium },
);

// A shared address needs a network, which loopback is not.
test.skipIf(!hasChromium || !canHost)(
  'on three machines, a form sets the shared address, and the answers follow the quorum',
  async () => {
    const hosts = await Hosts.start(['pi-1', 'pi-2', 'pi-3']);
    onTestFinished(() => hosts.close());
    const nodes = hosts.boxes.slice(0, 2);
    const cluster = await startCluster(hosts, { nodes });
    await cluster.atHighestLevel();
    const browser = await launchBrowser();
    onTestFinished(() => browser.close());
    const { page } = await openTab(browser);
    // The addresses of the other peers exist only in the test's network.
    const isOutside = ({ hostname }: URL): boolean => hostname !== '127.0.0.1';
    await page.route(isOutside, (route) => route.abort());
    await page.routeWebSocket(isOutside, (socket) => socket.close());
    await page.goto(cluster.peer('pi-1').api);
    await see(stepOf(page, 'Three voters'), /^Done$/);

    await button(page, 'Set the address').click();
    await page.getByLabel('IPv4 address').fill(hosts.box('pi-2').address);
    await button(page, 'Save').click();
    await see(page, 'already in use by the node pi-2');
    await page.getByLabel('IPv4 address').fill(sharedAddress);
    await button(page, 'Save').click();
    await see(stepOf(page, 'Shared address'), /^Done$/);
    await cluster.until('a machine has the address', () => nodes.some((box) => hasAddress(box)));
    for (const { name } of nodes) await lossOf(page, name).locator('summary').click();
    await see(page, `${sharedAddress} moves to another node`);
    await see(lossOf(page, 'pi-2'), /^Yes$/);

    await cluster.peer('pi-3').kill();
    await see(lossOf(page, 'pi-2'), 'the cluster would lose its quorum');
  },
);
