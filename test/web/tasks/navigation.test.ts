// Finding things: the cluster map, the sidebar and its tabs, and tables on a phone.

import type { Locator } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect } from 'vitest';
import { present } from '../../../src/lib/assert.ts';
import { journey } from '../../journey.ts';
import { notesService } from '../../volumes/rig.ts';
import { button, hasChromium, screenDefects, see, visit } from '../browser.ts';
import { webServer } from '../shop.ts';
import { startRig, type TaskRig } from './rig.ts';

journey(
  'finding things in the dashboard (needs chromium)',
  (step) => {
    let rig: TaskRig;

    const links = (name: 'Sections' | 'Tabs' | 'Views'): Locator =>
      rig.page.getByRole('navigation', { name }).getByRole('link');
    const link = (name: string): Locator => rig.page.getByRole('link', { name, exact: true });
    const row = (name: string): Locator => rig.page.getByRole('row').filter({ has: link(name) });
    const machine = (name: string): Locator => rig.page.getByRole('columnheader', { name });
    const untilWires = (kind: string, count: number): Promise<boolean> =>
      rig.orion.cluster.until(
        `the map has ${count} of the wire ${kind}`,
        async () => (await rig.page.locator(`.wires .${kind}`).count()) === count,
      );

    beforeAll(async () => {
      rig = await startRig({ peers: 3, agents: 2 });
      await rig.orion.apply(
        'atlas',
        [
          { name: 'atlas', script: webServer, ports: ['http'], more: { dependsOn: ['atlas-db'] } },
          notesService('atlas-db'),
        ],
        { routes: [{ name: 'atlas', host: 'atlas.localhost', service: 'atlas' }] },
      );
    });
    afterEach(() => expect(rig.errors).toEqual([]));
    afterAll(() => rig?.stop());

    step(
      'one click shows the way from a route to its node, with dependencies, copies and Raft links',
      async () => {
        const { orion, page } = rig;
        const [replica] = await orion.cluster.untilRuns('atlas', 1);
        const { node, holders } = (await orion.untilCopied('atlas-db')).status;
        expect(await rig.clicksOf(() => link('Machines').click())).toBe(1);
        await see(row('atlas'), 'atlas.localhost');
        await see(row('atlas'), 'needs service/atlas-db');
        await see(row('atlas').locator(`[data-title=${replica?.spec.node}]`), 'atlas/0');
        await see(page.locator(`.volume [data-title=${node}]`), 'data');
        await see(page.locator(`.volume [data-title=${holders?.[0]}]`), /copy, \d.* old/);
        await see(machine('node-1'), /heartbeat [\d.]+\ss\sago/);
        await see(machine('peer-'), 'Raft leader');
        await untilWires('raft', 2);
        await untilWires('uses', 2);
        expect(await screenDefects(page)).toEqual([]);
      },
    );

    step('eight entries with at most five tabs lead to every list in two clicks', async () => {
      const paths: string[] = [];
      expect(await links('Sections').count()).toBe(8);
      for (const entry of await links('Sections').all()) {
        await entry.click();
        await rig.page.getByRole('heading', { level: 1, name: await entry.innerText() }).waitFor();
        const tabs = await links('Tabs').all();
        expect(tabs.length).toBeLessThanOrEqual(5);
        for (const tab of tabs) paths.push((await tab.getAttribute('href')) ?? '');
      }
      const lists = `apps services replicas top jobs runs queues nodes cluster events alerts silences channels routes certificates
      releases upgrades repositories addresses models backups images volumes backuptargets settings secrets tokens plugins audit`;
      expect(paths).toEqual(expect.arrayContaining(lists.split(/\s+/).map((name) => `/${name}`)));
    });

    step.for([
      ['logs', ['Logs']],
      ['history', ['History', 'Revisions']],
      ['events', ['History', 'Events']],
      ['why', ['Diagnose', 'Why']],
      ['top', ['Diagnose', 'Usage']],
      ['exec', ['Diagnose', 'Terminal']],
      ['manifest', ['Manifest', 'orion.yaml']],
      ['yaml', ['Manifest', 'Stored object']],
    ] as const)('the released URL /services/NAME/%s opens one of five tabs', async ([id, titles]) => {
      await visit(rig.page, `/services/atlas/${id}`);
      expect(await rig.page.locator('main [aria-current=page]').allInnerTexts()).toEqual(titles);
      expect(await links('Tabs').count()).toBe(5);
    });

    step('the map of many services has pages and a filter', async () => {
      const { orion, page } = rig;
      const idle = { script: '', replicas: 0, more: { dependsOn: ['atlas-db'] } };
      await orion.apply(
        'many',
        Array.from({ length: 40 }, (_, at) => ({ ...idle, name: `worker-with-a-long-name-${at + 10}` })),
      );
      await visit(page, '/map');
      await see(page, 'Page 1 of 2');
      expect(await screenDefects(page, 'map-many')).toEqual([]);
      await button(page, 'Next').click();
      await page.getByLabel('Filter the map').fill('name-17');
      await button(page, 'Next').waitFor({ state: 'detached' });
      expect(await page.getByRole('rowheader').count()).toBe(3); // with the database and its volume
    });

    step('a phone sorts a table, and shows all its values without scrolling sideways', async () => {
      const { page } = rig;
      await page.setViewportSize({ width: 360, height: 720 });
      await visit(page, '/services');
      await page.getByLabel('Sort All services').selectOption('Name, reversed');
      await see(page.locator('[data-row]').first(), 'name-49');
      expect(
        await page.evaluate(
          `[...document.querySelectorAll('td')].filter((one) => one.getBoundingClientRect().right > innerWidth).length`,
        ),
      ).toBe(0);
      await page.setViewportSize({ width: 1280, height: 800 });
    });

    step('the map shows a lost node and a broken Raft link', async () => {
      const { orion, page } = rig;
      await visit(page, '/map?filter=atlas');
      const { node = '' } = (await orion.volume('atlas-db')).status;
      const follower = present(
        (await orion.cluster.followers()).find(({ api }) => new URL(api).port !== new URL(page.url()).port),
        'a follower does not serve the page',
      );
      await Promise.all([orion.pullPlug(node), follower.kill()]);
      await see(machine(follower.id), /last contact|not connected/);
      await untilWires('broken', 1);
      await see(machine(node), 'no heartbeat');
      await see(page.locator('.volume'), 'data unavailable');
      expect(await screenDefects(page, 'map-failed')).toEqual([]);
    });
  },
  { skip: !hasChromium },
);
