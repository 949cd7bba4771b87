// The dashboard in headless Chromium: its size, its first paint, and its cost while 2,000 replicas change 200 times a second.
// The peer is real; its agents are simulated. Without a GPU, Chromium draws on the CPU.

import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { Browser, CDPSession } from 'playwright-core';
import { renderTable } from '../src/cli/output/table.ts';
import { OrionClient } from '../src/client/index.ts';
import { Cluster } from '../test/e2e/cluster.ts';
import { launchBrowser, openTab, setHidden } from '../test/web/browser.ts';
import { firstView } from '../test/web/first-view.ts';
import { killChild, startChild } from './child.ts';
import { median } from './median.ts';

const nodes = 100;
const services = 40;
const replicasEach = 50;
const changesPerSecond = 200;
const loads = 5;
const warmUpMs = 5_000;

type Row = Readonly<Record<string, string | number>>;

export async function benchWeb(seconds: number): Promise<void> {
  const browser = await launchBrowser();
  const cluster = await Cluster.start({ peers: 1, agents: 0 });
  const { api } = await cluster.leader();
  const client = new OrionClient({ peers: [api] });
  const agents = startChild(process.execPath, [
    fileURLToPath(new URL('./simulated-agents.js', import.meta.url)),
    String(nodes),
    api,
  ]);
  try {
    const empty = await firstPaint(browser, api);
    await fill(cluster, client);
    print([
      { replicas: 0, ...empty },
      { replicas: services * replicasEach, ...(await firstPaint(browser, api)) },
    ]);
    agents.stdin?.write(`${changesPerSecond}\n`);
    const rows: Row[] = [];
    for (const view of [
      '/',
      '/services',
      '/services/service-0',
      '/replicas',
      '/nodes',
      '/events',
      'hidden',
    ]) {
      rows.push({ view, ...(await cost(browser, client, view, seconds)) });
    }
    print(rows);
  } finally {
    await browser.close();
    await killChild(agents);
    await cluster.stop();
  }
}

async function fill(cluster: Cluster, client: OrionClient): Promise<void> {
  await cluster.until('every node is there', async () => (await cluster.list('nodes')).length === nodes);
  const all = Array.from({ length: services }, (_, i) => ({
    name: `service-${i}`,
    script: '',
    replicas: replicasEach,
  }));
  await client.apply(JSON.stringify(cluster.manifest('bench', all)), { format: 'json' });
  await cluster.until('every replica runs', async () =>
    (await client.list('services')).items.every(({ status }) => status.ready === replicasEach),
  );
}

/** Medians, each load with an empty cache. */
async function firstPaint(browser: Browser, api: string): Promise<Row> {
  const [paints, overviews]: [number[], number[]] = [[], []];
  for (let load = 0; load < loads; load += 1) {
    const { page } = await openTab(browser, { bypassCSP: true }); // waitForFunction evaluates text
    const timeOf = async (expression: string): Promise<number> =>
      Number(await (await page.waitForFunction(expression)).jsonValue());
    await page.goto(api, { waitUntil: 'commit' });
    overviews.push(await timeOf("document.querySelector('.tiles') && performance.now()"));
    paints.push(await timeOf("performance.getEntriesByName('first-contentful-paint')[0]?.startTime"));
    await page.context().close();
  }
  return {
    gzippedBytes: firstView().bytes,
    firstPaintMs: Math.round(median(paints)),
    overviewMs: Math.round(median(overviews)),
  };
}

async function cost(browser: Browser, client: OrionClient, view: string, seconds: number): Promise<Row> {
  const system = await browser.newBrowserCDPSession();
  const { page } = await openTab(browser);
  await page.goto(`${client.peers[0]}${view === 'hidden' ? '/' : view}`);
  await page.locator('h1').waitFor();
  await setHidden(page, view === 'hidden');
  await sleep(warmUpMs);
  const before = await processes(system);
  let changes = 0;
  for await (const update of client.watch({
    kinds: ['Assignment'],
    signal: AbortSignal.timeout(seconds * 1_000),
  })) {
    if (update.type === 'CHANGE') changes += update.changes.length;
  }
  const after = await processes(system);
  const percent = (of: readonly Process[]): number => {
    const used = of.reduce(
      (sum, { id, cpuTime }) => sum + cpuTime - (before.find((one) => one.id === id)?.cpuTime ?? 0),
      0,
    );
    return Number(((100 * used) / seconds).toFixed(1));
  };
  const renderers = after.filter(({ type }) => type === 'renderer');
  const tabMegabytes = Math.max(...renderers.map(megabytesOf));
  await page.context().close();
  return {
    changesPerSecond: Math.round(changes / seconds),
    tabCpuPercent: percent(renderers),
    browserCpuPercent: percent(after),
    tabMegabytes,
  };
}

interface Process {
  readonly id: number;
  readonly type: string;
  /** In seconds. */
  readonly cpuTime: number;
}

const processes = async (system: CDPSession): Promise<readonly Process[]> =>
  (await system.send('SystemInfo.getProcessInfo')).processInfo;

/** The proportional set size: its own pages, and its share of Chromium's code. */
const megabytesOf = ({ id }: Process): number =>
  Math.round(
    (Number(/^Pss:\s+(\d+)/m.exec(readFileSync(`/proc/${id}/smaps_rollup`, 'utf8'))?.[1]) * 1024) / 1e6,
  );

function print(rows: readonly Row[]): void {
  const columns = Object.keys(rows[0] ?? {}).map((key) => ({
    title: key.replaceAll(/[A-Z]/g, ' $&').toUpperCase(),
    cell: (row: Row) => String(row[key]),
  }));
  process.stdout.write(renderTable(columns, rows));
  for (const row of rows) process.stdout.write(`${JSON.stringify({ bench: 'web', ...row })}\n`);
}
