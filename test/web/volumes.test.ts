// A volume in the dashboard, on a real cluster: its live status, a move and a failover.

import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import { journey } from '../journey.ts';
import { notesService, VolumeRig } from '../volumes/rig.ts';
import {
  button,
  hasChromium,
  launchBrowser,
  overflowOf,
  see,
  type Tab,
  violations,
  visit,
} from './browser.ts';
import { logIn } from './shop.ts';

const phone = { width: 390, height: 664 };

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

    step('a move goes to the proposed holder', async () => {
      const { page } = tab;
      const [holder] = (await rig.untilCopied('notes')).status.holders ?? [];
      await visit(page, '/volumes/notes');
      await button(page, 'Move').click();
      await page.getByRole('dialog').getByRole('textbox').press('Enter');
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
        expect(
          await page
            .getByRole('region', { name: /problem/ })
            .getByRole('heading')
            .allInnerTexts(),
        ).toEqual(['1 problem', `The machine ${node} is down, which affects notes.`]);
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
  },
  { skip: !hasChromium },
);
