// The system's Chromium, for tests and benchmarks of the dashboard.

import axe from 'axe-core';
import { existsSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { type Browser, type BrowserContextOptions, chromium, type Locator, type Page } from 'playwright-core';
import { lineOf } from '../../src/importing/command-line.ts';
import { present } from '../../src/lib/assert.ts';
import type { Box } from '../hosts/box.ts';

const executable = (process.env.PATH ?? '')
  .split(delimiter)
  .map((directory) => join(directory, 'chromium'))
  .find((file) => existsSync(file));

export const hasChromium = executable !== undefined;

type Host = Pick<Box, 'directory' | 'prefix'>;

function launcherOn({ directory, prefix }: Host, program: string): string {
  const path = join(directory, 'chromium');
  const command = lineOf({ kind: 'words', words: [...prefix, program] });
  writeFileSync(path, `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o755 });
  return path;
}

/** `host`: runs it on a machine of a test network. */
export function launchBrowser(host?: Host, args: readonly string[] = []): Promise<Browser> {
  const program = present(executable, 'chromium is on the PATH');
  return chromium.launch({
    executablePath: host === undefined ? program : launcherOn(host, program),
    args: [
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
      '--disable-quic',
      '--font-render-hinting=none',
      ...args,
    ],
  });
}

export interface Tab {
  readonly page: Page;
  /** Uncaught exceptions and violations of the Content-Security-Policy so far. */
  readonly errors: readonly string[];
}

/** A blank page with cookies and storage of its own. */
export async function openTab(browser: Browser, options: BrowserContextOptions = {}): Promise<Tab> {
  const context = await browser.newContext({
    viewport: { width: 1280, height: 800 },
    locale: 'en-GB',
    ignoreHTTPSErrors: true, // a locked cluster has its own authority
    ...options,
  });
  context.setDefaultTimeout(Number(process.env.WEB_TIMEOUT_MS ?? 120_000)); // only ends a test that hangs
  const page = await context.newPage();
  const errors: string[] = [];
  page.on('pageerror', (error) => errors.push(error.stack ?? error.message));
  page.on('console', (message) => {
    if (message.text().includes('Content Security Policy')) errors.push(message.text());
  });
  return { page, errors };
}

export const button = (within: Page | Locator, name: string): Locator =>
  within.getByRole('button', { name, exact: true });

/** Waits for `text`. A failure says what the page shows instead. */
export async function see(within: Page | Locator, text: string | RegExp): Promise<void> {
  const found = within.getByText(text).first();
  try {
    await found.waitFor();
  } catch (error) {
    const shown = await found.page().locator('body').innerText();
    const view = await found.page().locator('main').allInnerTexts(); // in the first line, which the summary of CI keeps
    const start = view.join(' ').replaceAll(/\s+/g, ' ').slice(0, 500);
    throw new Error(`${found.page().url()} does not show ${text}, but: ${start}\n${shown}`, { cause: error });
  }
}

/** Navigates as the browser's history does, without loading the page again, and waits until the view is complete. */
export async function visit(page: Page, path: string): Promise<void> {
  await page.evaluate(
    `history.pushState(null, '', ${JSON.stringify(path)}); dispatchEvent(new Event('popstate'))`,
  );
  await page.locator('[aria-busy]').first().waitFor({ state: 'detached' });
}

/** The violations of WCAG 2.2 AA that axe-core finds, of any impact. */
export async function violations(page: Page): Promise<readonly string[]> {
  if (await page.evaluate('window.axe === undefined')) await page.evaluate(axe.source);
  const options = {
    runOnly: ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa'],
    resultTypes: ['violations'],
    preload: false,
  };
  const found = await page.evaluate<axe.Result[]>(
    `axe.run(${JSON.stringify(options)}).then((all) => all.violations)`,
  );
  return found.flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html}: ${node.failureSummary}`));
}

export const overflowOf = (page: Page): Promise<number> =>
  page.evaluate('document.documentElement.scrollWidth - innerWidth');

/**
 * The violations and the overflow of the current view: dark on a phone, then light on a desktop.
 * WEB_SHOTS=DIRECTORY also saves a picture of each.
 */
export async function screenDefects(
  page: Page,
  name = new URL(page.url()).pathname,
): Promise<readonly string[]> {
  const defects: string[] = [];
  for (const [colorScheme, width] of [
    ['dark', 360],
    ['light', 1280],
  ] as const) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: 800 });
    await page.evaluate('scrollTo(0, 0)'); // axe counts a link that is half below the top bar as too small
    defects.push(...(await violations(page)).map((text) => `${colorScheme}: ${text}`));
    if ((await overflowOf(page)) > 0) defects.push(`the page is wider than ${width} px`);
    if (process.env.WEB_SHOTS === undefined) continue;
    const path = join(process.env.WEB_SHOTS, `${name.replaceAll('/', '_')}-${width}.png`);
    await page.screenshot({ path, fullPage: true });
  }
  return defects;
}

/** Tells the page that its tab is hidden or shown: a headless browser never hides one. */
export async function setHidden(page: Page, isHidden: boolean): Promise<void> {
  await page.evaluate(`Object.defineProperty(document, 'hidden', { value: ${isHidden}, configurable: true });
    document.dispatchEvent(new Event('visibilitychange'))`);
}
