// A volume in the dashboard, on a real cluster: its live status, a move, a failover, and its files. The logs of its app are here, too.

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Browser, Locator } from 'playwright-core';
import { afterAll, beforeAll, expect } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import type { ScriptService } from '../e2e/cluster.ts';
import { journey } from '../journey.ts';
import { notesService, VolumeRig } from '../volumes/rig.ts';
import {
  button,
  hasChromium,
  launchBrowser,
  overflowOf,
  screenDefects,
  see,
  type Tab,
  violations,
  visit,
} from './browser.ts';
import { logIn } from './shop.ts';

const phone = { width: 390, height: 664 };

/** Keeps a file of its volume open, as a database does, and writes a long log. */
const deskScript = (run: string): string => `import * as fs from 'node:fs';
  fs.writeSync(fs.openSync(process.env.ORION_VOLUME_DESK + '/journal', 'w'), 'open');
  console.log('GET /api/ was \\x1b[31mrefused\\x1b[0m in the ${run} run');
  for (let at = 1; at <= 1500; at++) console.log('line ' + at);
  setInterval(() => {}, 1000);`;

const desk = (run: string): ScriptService[] => [
  { name: 'desk', script: deskScript(run), env: { RUN: run }, more: { mounts: [{ volume: 'desk' }] } },
  { name: 'lamp', script: `console.log('the lamp is on'); setInterval(() => {}, 1000);` },
];

journey(
  'volumes in the dashboard (needs chromium)',
  (step) => {
    let rig: VolumeRig;
    let browser: Browser;
    let tab: Tab;

    beforeAll(async () => {
      await Promise.all([
        VolumeRig.start().then((one) => (rig = one)),
        launchBrowser().then((one) => (browser = one)),
      ]);
      await rig.apply('notes', [notesService('notes')]);
      await rig.addNote('notes', 'one');
      const token = present(rig.env['ORION_TOKEN'], 'the rig has a token');
      tab = await logIn(browser, { api: (await rig.cluster.leader()).api, token });
    });

    afterAll(async () => {
      await browser?.close();
      await rig?.stop();
    });

    step('the list shows the age of the copy, which no watch carries', async () => {
      const { page } = tab;
      await visit(page, '/volumes');
      await see(page.locator('main'), /^node-[12]:\d+[sm]$/);
      expect(await violations(page)).toEqual([]);
    });

    step('the page of its app offers the other node, and moves it there', async () => {
      const { page } = tab;
      const [holder = ''] = (await rig.untilCopied('notes')).status.holders ?? [];
      await visit(page, '/apps/notes');
      for (const label of ['Move', holder, 'Move notes']) await button(page, label).click();
      await see(page, /Move notes to .*done/);
      expect([(await rig.volume('notes')).status.node, await rig.notes('notes')]).toEqual([holder, ['one']]);
    });

    step('the page of the volume moves it to its holder', async () => {
      const { page } = tab;
      const [holder = ''] = (await rig.untilCopied('notes')).status.holders ?? [];
      await visit(page, '/volumes/notes');
      await button(page, 'Move').click();
      await button(page, holder).click();
      await button(page, 'Move volume/notes').click();
      await rig.untilVolume('notes', 'has moved', ({ node }) => node === holder);
      expect(await rig.notes('notes')).toEqual(['one']);
    });

    step('on a phone, the first screen has the dead machine, once, with its action', async () => {
      const { page } = tab;
      const idle = Array.from(
        { length: 8 },
        (_, at) => `an-app-with-a-name-that-is-wider-than-a-phone-${at}`,
      );
      for (const name of idle) await rig.apply(name, [{ name, script: '', replicas: 0 }]);
      const { node } = (await rig.untilCopied('notes')).status;
      await rig.pullPlug(node);
      await page.setViewportSize(phone);
      for (const path of ['/', '/apps', '/apps/notes', '/volumes', `/nodes/${node}`]) {
        await visit(page, path);
        await see(page, 'notes needs a manual failover.');
        await button(page, 'Fail over notes').waitFor();
        const problems = page.getByRole('region', { name: /problem/ }).getByRole('heading', { level: 3 });
        expect(
          (await problems.allInnerTexts()).filter((text) => text !== 'The data of notes has no backup.'),
        ).toEqual([`The machine ${node} is down, which affects notes.`]);
        await page.evaluate('scrollTo(0, 0)');
        const { y, height } = present(await button(page, 'Fail over notes').boundingBox(), 'it is shown');
        expect([path, y + height < phone.height, await overflowOf(page)]).toEqual([path, true, 0]);
      }
      await visit(page, '/');
      const groups = page
        .getByRole('region', { name: 'Apps', exact: true })
        .getByRole('heading', { level: 3 });
      expect(await groups.allInnerTexts()).toEqual(['needs a failover 1', 'off 8']);
      expect(await violations(page)).toEqual([]);
    });

    step('a failover is offered once the node is down, and states the age of the copy', async () => {
      const { page, errors } = tab;
      const { node } = (await rig.volume('notes')).status;
      await visit(page, '/volumes/notes');
      await button(page, 'Fail over').click();
      await see(page.getByRole('dialog'), /from a copy that is \d+ (s|min) old/);
      expect(await violations(page)).toEqual([]);
      await button(page, 'Fail over volume/notes').click();
      await rig.untilVolume('notes', 'has failed over', (status) => status.node !== node);
      expect([await rig.notes('notes'), errors]).toEqual([['one'], []]);
    });

    const row = (name: string): Locator =>
      tab.page.getByRole('listitem').filter({ has: tab.page.getByText(name, { exact: true }) });
    const inDesk = async (path: string): Promise<string> =>
      join(rig.dataOf('desk', (await rig.volume('desk')).status.node), path);
    const untar = async (trigger: Locator, file: string): Promise<readonly string[]> => {
      const [download] = await Promise.all([tab.page.waitForEvent('download'), trigger.click()]);
      const content = execFileSync('tar', ['-xOf', await download.path(), file], { encoding: 'utf8' });
      return [download.suggestedFilename(), content];
    };

    step('desk: its logs are searched beyond the loaded lines, by service and in earlier runs', async () => {
      const { page } = tab;
      const log = page.getByRole('log');
      await rig.apply('desk', desk('first'));
      await page.setViewportSize({ width: 1280, height: 800 });
      await visit(page, '/apps/desk/logs');
      await see(log, 'line 1500');
      await page.getByLabel('Search logs').fill('/API/ was refused');
      await see(page, '1 matching line');
      expect(await log.locator('mark').allInnerTexts()).toEqual(['/api/ was ', 'refused']);
      await page.getByLabel('Search logs').fill('/api/');
      await see(log.locator('.bad'), /^refused$/);
      expect(await screenDefects(page, 'logs-search')).toEqual([]);

      await page.getByLabel('Search logs').fill('');
      await page.getByLabel('Service', { exact: true }).selectOption('lamp');
      await see(log, 'lamp/0 the lamp is on');
      await see(page, /^1 line$/);

      await rig.apply('desk', desk('second'));
      await rig.succeeds('rollout', 'status', 'desk');
      await visit(page, '/apps/desk/logs?search=run&service=desk');
      await see(log, 'in the second run');
      await page.getByLabel('Kind of log').selectOption('Earlier runs');
      await see(log, 'desk/0 GET /api/ was refused in the first run');
    });

    step(
      'desk: an edit keeps line ends, and does not overwrite a file that has changed meanwhile',
      async () => {
        const { page } = tab;
        const file = await inDesk('conf/app.ini');
        fs.mkdirSync(join(file, '..'));
        fs.writeFileSync(file, '\ufeffname=ü\r\nport=80\r\n');
        const edit = async (text: string): Promise<void> => {
          await visit(page, '/apps/desk/data?at=live&path=conf');
          await row('app.ini').getByRole('link', { name: 'Edit' }).click();
          await page.getByLabel('Content').fill(text);
        };
        await edit('name=ü\nport=81\n');
        await button(page, 'Save').click();
        await see(page, 'The file was saved');
        expect(fs.readFileSync(file, 'utf8')).toBe('\ufeffname=ü\r\nport=81\r\n');

        await edit('port=82\n');
        fs.writeFileSync(file, 'port=90\n');
        await button(page, 'Save').click();
        await see(page, 'was changed meanwhile');
        expect(await page.getByLabel('The file as it is now').inputValue()).toBe('port=90\n');
        expect(fs.readFileSync(file, 'utf8')).toBe('port=90\n');
        expect(await screenDefects(page, 'file-editor')).toEqual([]);
        await button(page, 'Replace it with my text').click();
        await row('app.ini').waitFor();
        expect(fs.readFileSync(file, 'utf8')).toBe('\ufeffport=82\r\n');
      },
    );

    step('desk: a directory downloads, and so does a volume with an open file', async () => {
      const { page } = tab;
      await visit(page, '/apps/desk/data?at=live');
      const ini = fs.readFileSync(await inDesk('conf/app.ini'), 'utf8');
      expect(await untar(button(row('conf'), 'Download'), 'conf/app.ini')).toEqual(['conf.tar', ini]);
      expect(await untar(button(page, 'Download the volume'), './journal')).toEqual(['desk.tar', 'open']);
      expect(await screenDefects(page, 'files')).toEqual([]);
    });

    step('desk: after its deletion, files are uploaded, and one is replaced only on request', async () => {
      const { page, errors } = tab;
      await rig.succeeds('delete', 'app/desk', '--yes');
      await visit(page, '/volumes/desk');
      await page.getByRole('link', { name: 'Files and history' }).click();
      for (const name of ['Browse', 'conf'])
        await page.getByRole('link', { name, exact: true }).first().click();
      const photo = Buffer.alloc(5_000_000, 'pixels');
      const [chooser] = await Promise.all([page.waitForEvent('filechooser'), button(page, 'Upload').click()]);
      await chooser.setFiles([
        { name: 'ü & #1.jpg', mimeType: 'image/jpeg', buffer: photo },
        { name: 'app.ini', mimeType: 'text/plain', buffer: Buffer.from('uploaded') },
      ]);
      await see(page.getByRole('dialog'), 'app.ini exists already');
      expect(await screenDefects(page, 'upload')).toEqual([]);
      await button(page, 'Replace').click();
      await see(page, '2 files uploaded');
      await row('ü & #1.jpg').waitFor();
      expect(fs.readFileSync(await inDesk('conf/ü & #1.jpg')).equals(photo)).toBe(true);
      expect(await untar(button(page, 'Download this directory'), 'conf/app.ini')).toEqual([
        'conf.tar',
        'uploaded',
      ]);

      const write = (replaces?: string): Promise<void> =>
        rig.client.writeVolumeFile('desk', { path: 'conf/app.ini', bytes: 1, replaces }, [Buffer.from('a')]);
      await expect(write()).rejects.toMatchObject({ code: 'PRECONDITION_FAILED' });
      await write((await rig.client.volume('desk').text('conf/app.ini')).sha256);
      expect([fs.readFileSync(await inDesk('conf/app.ini'), 'utf8'), errors]).toEqual(['a', []]);
    });
  },
  { skip: !hasChromium },
);
