// The dashboard at the shared address of three machines with Docker: it updates an adopted app from a registry, and goes on while the
// machine that serves it loses power.

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { present } from '../../src/lib/assert.ts';
import type { ClusterView } from '../../src/protocol/api/api.ts';
import { packBusybox } from '../apps/engines.ts';
import { until } from '../e2e/until.ts';
import { startMachines, untilSurvives } from '../real-apps/cluster.ts';
import { publishLayers, registryAddress, startRegistry } from '../real-apps/images/registry.ts';
import { button, launchBrowser, openTab, see, type Tab } from '../web/browser.ts';
import { supplyCompose, supplyDocker } from './engines.ts';
import { first, formCluster, machines } from './fleet.ts';
import { sharedAddress } from './house.ts';
import { control, directory, inNetwork, share } from './machine.ts';
import type { Scenario } from './scenarios.ts';
import { write } from './steps.ts';
import { writeFile } from './web-image.ts';

const app = { name: 'notes' };
const source = 'https://github.com/example/notes';

const project = {
  'x-orion': { update: { tags: '^1' } },
  services: {
    web: {
      image: `${registryAddress}/notes:1.0`,
      restart: 'always',
      ports: ['8080:80'],
      volumes: ['data:/data'],
    },
  },
  volumes: { data: {} },
};

/** It serves the versions that have run on its data. */
function publishNotes(tag: string): void {
  const file = packBusybox(fs.mkdtempSync(join(share, 'notes-')));
  const digest = createHash('sha256').update(fs.readFileSync(file)).digest('hex');
  const script = `trap exit TERM; touch /data/${tag}; echo $(ls /data | grep ^1) > /data/index.html; httpd -f -h /data & wait`;
  publishLayers(`notes:${tag}`, [{ file, digest }], {
    Env: ['PATH=/bin'],
    Cmd: ['sh', '-c', script],
    Labels: { 'org.opencontainers.image.source': source },
  });
}

const untilServes = (text: string): Promise<unknown> =>
  until(`the app serves ${text}`, async () => {
    const url = `http://${sharedAddress}:8080/`;
    assert.equal(await control('lan', 'curl', '-fsS', '--noproxy', '*', '-m', '5', url), text);
    return true;
  });

export const dashboard: Scenario = () => {
  let browser: Browser;
  let tab: Tab;

  async function update(change: string): Promise<void> {
    const { page } = tab;
    await button(page, 'Update').click();
    await see(page.getByRole('dialog'), change);
    const notes = page.getByRole('dialog').getByRole('link', { name: 'Release notes' });
    assert.equal(await notes.getAttribute('href'), `${source}/releases`);
    await button(page, 'Update notes').click();
    await see(page, 'trying them on a copy');
    await see(page, 'The app was updated');
  }

  return {
    'three machines with Docker, and a registry': async () => {
      await Promise.all([supplyDocker(), supplyCompose(), startRegistry()]);
      publishNotes('1.0');
      await startMachines();
    },
    'a cluster with a shared address adopts an app': async () => {
      await writeFile('notes/compose.yaml', project);
      await first.root('usermod -aG docker tester');
      await first.type('cd notes; /share/docker-compose up -d');
      await formCluster('--yes');
      await first.type(`orion address set ${sharedAddress}`);
      await first.type('orion adopt --yes --timeout 10m 2>&1');
      await untilServes('1.0');
    },
    'the link of `orion ui` opens the dashboard at that address': async () => {
      const link = present(/https:\S+/.exec(await first.type('orion ui --print'))?.[0], 'it prints a link');
      assert.equal(new URL(link).hostname, sharedAddress);
      browser = await launchBrowser({ directory, prefix: inNetwork }, ['--no-proxy-server']);
      tab = await openTab(browser);
      await tab.page.goto(link);
      await see(tab.page, /^Live$/);
      await tab.page.getByRole('link', { name: app.name, exact: true }).first().click();
    },
    'it updates the app from the registry': async () => {
      publishNotes('1.1');
      await update('1.0 → 1.1');
      await untilServes('1.0 1.1');
      await untilSurvives(app, machines);
    },
    'it shows the loss of the machine that served it, without a reload': async () => {
      const { page } = tab;
      const { address } = JSON.parse(await first.type('orion cluster status -o json')) as ClusterView;
      const holder = present(
        machines.find(({ name }) => name === address?.holder),
        'a machine has the address',
      );
      await page.getByRole('link', { name: 'Overview' }).first().click();
      await page.evaluate('window.isFirstLoad = true');
      await holder.power('pull');
      const pulledMs = performance.now();
      await see(page.getByRole('main'), `The machine ${holder.name} is down`);
      await see(page, /^Live$/);
      write(`the page showed the loss after ${Math.round((performance.now() - pulledMs) / 1_000)} s`);
      assert.equal(await page.evaluate('window.isFirstLoad'), true);
      await untilServes('1.0 1.1');
    },
    'it stays logged in over a reload, and updates the app again': async () => {
      const { page } = tab;
      publishNotes('1.2');
      await page.reload();
      await page.getByRole('link', { name: app.name, exact: true }).first().click();
      await update('1.1 → 1.2');
      await untilServes('1.0 1.1 1.2');
      assert.deepEqual(tab.errors, []);
      await browser.close();
    },
  };
};
