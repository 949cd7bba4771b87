// How long a logged-in user waits for the dashboard's overview on slow links, with an empty cache and no open connection.
// The cluster is secure, and has three peers, one node and 40 services without replicas. Other builds can be compared with this one.

import { loadavg } from 'node:os';
import { type Browser, type BrowserContextOptions, errors } from 'playwright-core';
import { OrionClient } from '../src/client/index.ts';
import { startLocked, tokenFor } from '../test/e2e/locked.ts';
import { mainFile as ownMainFile } from '../test/e2e/program.ts';
import { button, launchBrowser, openTab } from '../test/web/browser.ts';
import { type LinkShape, startSlowLink } from '../test/web/slow-link.ts';
import { median } from './median.ts';

const shapes: readonly LinkShape[] = [
  { roundTripMs: 0, megabitsPerSecond: 1_000 },
  { roundTripMs: 150, megabitsPerSecond: 10 },
  { roundTripMs: 1_200, megabitsPerSecond: 1 },
];
const giveUpMs = 45_000;

export async function benchWebLink(loads: number, mainFiles: readonly string[]): Promise<void> {
  const browser = await launchBrowser();
  try {
    for (const mainFile of mainFiles.length > 0 ? mainFiles : [ownMainFile])
      await benchBuild(browser, mainFile, loads);
  } finally {
    await browser.close();
  }
}

async function benchBuild(browser: Browser, mainFile: string, loads: number): Promise<void> {
  const { cluster, signer } = await startLocked({ mainFile });
  try {
    const peers = cluster.peerUrls();
    const token = await tokenFor(cluster, 'bench');
    const client = new OrionClient({ peers, ca: signer.certificate, token, deadlineMs: 60_000 });
    const services = Array.from({ length: 40 }, (_, i) => ({
      name: `service-${i}`,
      script: '',
      replicas: 0,
    }));
    await client.apply(JSON.stringify(cluster.manifest('bench', services)), { format: 'json' });
    const home = cluster.peer('peer-1').api.replace('http:', 'https:');
    const { page } = await openTab(browser);
    await page.goto(home + (await client.loginLink()).path);
    await button(page, 'Log out').waitFor();
    const storageState = await page.context().storageState();
    await page.context().close();
    for (const shape of shapes) {
      const { proxy, close } = await startSlowLink(peers, shape);
      const times: number[] = [];
      while (times.length < loads && !times.includes(Infinity))
        times.push(await overviewMs(browser, home, { proxy, storageState }));
      close();
      const result = { medianMs: median(times), times, load: loadavg()[0] };
      process.stdout.write(`${JSON.stringify({ bench: 'web-link', mainFile, ...shape, ...result })}\n`);
    }
  } finally {
    await cluster.stop();
  }
}

/** Infinity if the overview does not appear. */
async function overviewMs(browser: Browser, home: string, options: BrowserContextOptions): Promise<number> {
  const { page } = await openTab(browser, { ...options, bypassCSP: true }); // waitForFunction evaluates text
  try {
    await page.goto(home, { waitUntil: 'commit' });
    const shown = "document.querySelector('main h2') && performance.now()";
    const time = await page.waitForFunction(shown, undefined, { timeout: giveUpMs });
    return Math.round(Number(await time.jsonValue()));
  } catch (error) {
    if (!(error instanceof errors.TimeoutError)) throw error;
    process.stderr.write(`After ${giveUpMs} ms, the page shows: ${await page.locator('main').innerText()}\n`);
    return Infinity;
  } finally {
    await page.context().close();
  }
}
