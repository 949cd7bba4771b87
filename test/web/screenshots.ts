// `npm run screenshots`: writes docs/images from a real cluster. It needs root, Podman and restic.

import { join } from 'node:path';
import type { Page } from 'playwright-core';
import type { ServiceUsage } from '../../src/protocol/agent/usage.ts';
import { TestEngine } from '../agent/containers/engine.ts';
import { projectRoot } from '../e2e/program.ts';
import { Hosts } from '../hosts/hosts.ts';
import { button, launchBrowser, see, visit } from './browser.ts';
import { homeHosts, startHome } from './home.ts';
import { logIn } from './shop.ts';

/** Three minutes of a graph. */
const samplesMin = 18;

const form = {
  Image: 'registry.home.arpa/recipes:2.4',
  'Host name': 'recipes.home.arpa',
  'App port': '9000',
  Volumes: '/data',
  'Variable 1': 'TZ',
  'Value 1': 'Europe/Berlin',
};

/** Choose a `height` at which a panel ends. */
async function save(page: Page, name: string, { width = 1280, height = 784 } = {}): Promise<void> {
  await page.setViewportSize({ width, height });
  for (const colorScheme of ['light', 'dark'] as const) {
    await page.emulateMedia({ colorScheme });
    await visit(page, new URL(page.url()).pathname); // A graph gets its colours when it is rendered.
    await see(page, /^Live$/);
    await page.screenshot({ path: join(projectRoot, 'docs/images', `${name}-${colorScheme}.png`) });
  }
}

async function takeScreenshots(page: Page): Promise<void> {
  await visit(page, '/deploy');
  for (const [label, value] of Object.entries(form))
    await page.getByLabel(label, { exact: true }).fill(value);
  await button(page, 'Plan').click();
  await button(page, 'Deploy recipes').waitFor();
  await page.mouse.move(0, 0);
  await page.evaluate('scrollTo(0, 0)');
  await save(page, 'deploy', { height: 808 });
  await visit(page, '/services/photos');
  await page.getByRole('img', { name: 'Memory' }).waitFor();
  await save(page, 'service', { height: 636 });
  await visit(page, '/apps/photos');
  await see(page, 'Survives its machine');
  await save(page, 'app', { height: 566 });
  await visit(page, '/apps/photos/data');
  await see(page, /^Backup$/);
  await save(page, 'data', { height: 588 });
  await visit(page, '/map');
  await save(page, 'map');
  await visit(page, '/');
  await page.getByText('planning…').first().waitFor({ state: 'detached' });
  await save(page, 'overview', { height: 844 });
  await save(page, 'phone', { width: 390, height: 844 });
}

const hosts = await Hosts.start(homeHosts, { ownHostsFiles: true });
let engine: TestEngine | undefined;
try {
  engine = await TestEngine.start(hosts.box('pi-2').prefix);
  const home = await startHome(hosts, engine.socket);
  for (let samples = 1; samples <= samplesMin; samples += 1) {
    await home.cluster.until(`the graphs have ${samples} samples`, async () => {
      const { body } = await home.cluster.get<ServiceUsage>('/api/services/photos/usage');
      return body.replicas.some(({ cpu }) => cpu.length >= samples);
    });
  }
  const browser = await launchBrowser(hosts.box('laptop'));
  const { page, errors } = await logIn(browser, home, {
    deviceScaleFactor: 1.5,
  });
  await takeScreenshots(page);
  await browser.close();
  if (errors.length > 0) throw new Error(`the dashboard reported errors:\n${errors.join('\n')}`);
} finally {
  await engine?.remove();
  await hosts.close();
}
