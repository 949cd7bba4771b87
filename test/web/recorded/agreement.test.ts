// The overview, the terminal UI and the CLI show the same problems and verdicts for recorded clusters, healthy and broken.

import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { Status } from '../../../src/views/explain/status.ts';
import { orion } from '../../cli/terminal.ts';
import { demoMs } from '../../tui/demo.ts';
import { Driver } from '../../tui/driver.ts';
import { hasChromium, launchBrowser, openTab, screenDefects, see } from '../browser.ts';
import { readRecording, type Recording } from './recording.ts';
import { replay } from './replay.ts';

interface Verdicts {
  readonly problems: readonly string[];
  /** Whether each node that is up can be lost, in the order of their names. */
  readonly losses: readonly string[];
  /** Whether each app survives its machine. */
  readonly apps: Readonly<Record<string, string>>;
}

const healthy = readRecording('healthy');

/** Two more voters, which do not respond. */
function withoutQuorum({ stats, ...rest }: Recording): Recording {
  const { cluster } = stats;
  const peers = cluster.peers.flatMap((peer) =>
    ['far-1', 'far-2'].map((id) => Object.assign({}, peer, { id, role: 'unknown', lastContactMs: null })),
  );
  const quorum = { need: 2, have: null, voters: 3 };
  return {
    ...rest,
    stats: { ...stats, cluster: { ...cluster, leader: null, quorum, peers: [...cluster.peers, ...peers] } },
  };
}

const recorded = (name: string, problems: readonly RegExp[], losses: readonly string[]) =>
  ({ name, recording: readRecording(name), problems, losses }) as const;

const cases = [
  recorded('healthy', [], ['no', 'yes']),
  recorded('without-target', [/blog, shop and wiki has no backup/], ['no', 'yes']),
  recorded('failing-target', [/backup target nas is unusable/], ['no', 'yes']),
  recorded('without-sheet', [/recovery sheet is missing/], ['no', 'yes']),
  recorded(
    'ejecting-and-crashing',
    [/shop is stopped for an ejection/, /mail keeps crashing/],
    ['no', 'yes'],
  ),
  recorded('stopped-and-deleted', [], ['yes', 'yes']),
  recorded('machine-down', [/is down, which affects wiki$/], ['no']),
  {
    name: 'without a quorum',
    recording: withoutQuorum(healthy),
    problems: [/no leader, because far-1 and far-2/],
    losses: ['no', 'yes'],
  },
];

const nodesOf = ({ losses }: Recording): readonly string[] => Object.keys(losses).sort();

async function inCli(recording: Recording, url: string): Promise<Verdicts> {
  vi.useFakeTimers({ toFake: ['Date'], now: recording.stats.at });
  const run = async (...args: string[]): Promise<string> => (await orion([...args, '--peers', url])).stdout;
  try {
    const { problems } = JSON.parse(await run('status', '-o', 'json')) as Status;
    const plans = await Promise.all(nodesOf(recording).map((node) => run('plan', '--lose', node)));
    const [head = '', ...rows] = (await run('get', 'apps')).trimEnd().split('\n');
    const wordAt = (row: string, at: number): string => /\w+/.exec(row.slice(at))?.[0] ?? '';
    return {
      problems: problems.map(({ summary }) => summary),
      losses: plans.map((plan) => /be lost\? (\w+)/.exec(plan)?.[1] ?? plan),
      apps: Object.fromEntries(rows.map((row) => [wordAt(row, 0), wordAt(row, head.indexOf('SURVIVES'))])),
    };
  } finally {
    vi.useRealTimers();
  }
}

async function inTui(recording: Recording): Promise<Verdicts> {
  const { stats, objects, apps, losses } = recording;
  const driver = new Driver({ width: 240, height: 60 });
  driver.pass(stats.at - demoMs);
  driver.take({ kind: 'peer', event: { kind: 'open', peer: 'http://127.0.0.1:6060' } });
  driver.take({ kind: 'reset', items: objects, resourceVersion: '1' });
  driver.take({ kind: 'stats', stats: { ...stats, ageMs: 0 } });
  // A change from the watch has no live status, which must outlast it.
  const changes = objects.flatMap((one) =>
    one.kind === 'BackupTarget'
      ? { type: 'MODIFIED' as const, object: { ...one, status: { ...one.status, sheetProblem: undefined } } }
      : [],
  );
  driver.take({ kind: 'changes', changes, resourceVersion: '2' });
  const problems = (): readonly string[] =>
    driver
      .canvas()
      .texts()
      .flatMap((row) => /^ ● (.+?)(?:[:.] |\s*(?:│|$))/.exec(row)?.[1] ?? []);
  driver.type(':apps');
  await driver.respond({ apps: async () => apps, whoami: async () => ({ role: 'admin' }) });
  const aboveApps = problems();
  const at = driver.row('SURVIVES').indexOf('SURVIVES');
  const survival = apps.map(({ metadata: { name } }) => [
    name,
    /\w+/.exec(driver.row(`▸ ${name} `).slice(at))?.[0],
  ]);
  const answers = nodesOf(recording).map((node) => {
    driver.loss = losses[node] ?? driver.loss;
    driver.type(`:plan ${node}`);
    return /lost\?\s+(\w+)/.exec(driver.row('Can it be lost?'))?.[1] ?? '';
  });
  driver.type(':pulse');
  expect(problems()).toEqual(aboveApps);
  expect(driver.text().includes('No problems')).toBe(aboveApps.length === 0);
  return { problems: aboveApps, losses: answers, apps: Object.fromEntries(survival) as Verdicts['apps'] };
}

/** How the overview words a verdict. */
const survivalTexts: Readonly<Record<string, RegExp>> = {
  yes: /^Survives its machine$/,
  manual: /(manual|for a|needs a) failover$/,
  no: /^Does not survive/,
};

describe.skipIf(!hasChromium)('the three interfaces agree', () => {
  let browser: Browser;

  beforeAll(async () => {
    browser = await launchBrowser();
  });

  afterAll(() => browser?.close());

  test.each(cases)('$name', async ({ name, recording, problems, losses }) => {
    const url = await replay(recording);
    const verdicts = await inCli(recording, url);
    expect(verdicts).toMatchObject({ problems: problems.map((one) => expect.stringMatching(one)), losses });
    expect(await inTui(recording)).toEqual(verdicts);

    const { page, errors } = await openTab(browser);
    onTestFinished(() => page.context().close());
    await page.goto(url);
    const expectTexts = async (selector: string, texts: string[]) =>
      await expect.poll(() => page.locator(selector).allInnerTexts(), { timeout: 120_000 }).toEqual(texts);
    await expectTexts(
      '.losses summary .badge',
      verdicts.losses.map((one) => one.replace(/^./, (first) => first.toUpperCase())),
    );
    await see(page, /^Live$/);
    await expectTexts(
      '.problems h3',
      verdicts.problems.map((one) => `${one}.`),
    );
    expect(await page.getByText('No problems').count()).toBe(Number(problems.length === 0));
    for (const [app, survives] of Object.entries(verdicts.apps)) {
      const row = page
        .locator('.apps > li')
        .filter({ has: page.getByRole('link', { name: app, exact: true }) });
      await see(row, survivalTexts[survives] ?? survives);
    }
    expect(await page.getByRole('button', { name: /^Fail over/ }).allInnerTexts()).toEqual(
      name === 'machine-down' ? ['Fail over wiki'] : [],
    );
    if (name === 'without-target') {
      const tops = await page.evaluate<number[]>(
        `[...document.querySelectorAll('.checklist > li')].map((one) => one.offsetTop)`,
      );
      expect(tops, 'the five steps of the setup fit one row').toEqual(Array(5).fill(tops[0]));
    }
    if (name === 'ejecting-and-crashing') expect(await screenDefects(page, name)).toEqual([]);
    expect(errors).toEqual([]);
  });
});
