// A real code-server with the packed extension, and what a user does in its window.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Locator, Page } from 'playwright-core';
import { assert, present } from '../../src/lib/assert.ts';
import { builtPath } from '../../src/platform/helper-programs.ts';
import { orion } from '../cli/terminal.ts';
import { mainFile } from '../e2e/program.ts';
import { until } from '../e2e/until.ts';
import { button } from '../web/browser.ts';

const prefix = join(process.env['ORION_TEST_PROGRAMS'] ?? builtPath('../.orion/runtimes'), 'code-server');
const entry = join(prefix, 'share/code-server/out/node/entry.js');

export const hasCodeServer = existsSync(entry);

const settings = {
  'chat.disableAIFeatures': true,
  'editor.cursorBlinking': 'solid',
  'editor.hover.enabled': 'off',
  'editor.minimap.enabled': false,
  'editor.quickSuggestions': { other: false, strings: false },
  'editor.wordBasedSuggestions': 'off',
  'files.autoSave': 'off',
  'git.enabled': false,
  'remote.autoForwardPorts': false,
  'security.workspace.trust.startupPrompt': 'never',
  'terminal.integrated.gpuAcceleration': 'off', // puts the terminal's text into the page
  'terminal.integrated.localEchoEnabled': 'off',
  'workbench.editor.enablePreview': false, // the next file would replace one whose double click was missed
  'workbench.hover.delay': 3_600_000, // a tooltip could cover the next click
  'workbench.reduceMotion': 'on',
  'workbench.secondarySideBar.defaultVisibility': 'hidden',
  'workbench.startupEditor': 'none',
};

export interface CodeServer {
  readonly url: string;
  stop(): Promise<void>;
}

/** Installs the extension with `orion vscode install`, and starts the server. All their files are in `home`. */
export async function startCodeServer(home: string): Promise<CodeServer> {
  const bin = join(home, 'bin');
  const user = join(home, '.local/share/code-server/User');
  for (const directory of [bin, user]) mkdirSync(directory, { recursive: true });
  writeFileSync(join(user, 'settings.json'), JSON.stringify(settings));
  symlinkSync(mainFile, join(bin, 'orion'));
  // The launcher from conda-forge would install extensions into the shared prefix.
  writeFileSync(join(bin, 'code-server'), `#!/bin/sh\nexec '${prefix}/bin/node' '${entry}' "$@"\n`, {
    mode: 0o755,
  });
  const env = {
    HOME: home,
    PATH: `${bin}:${dirname(process.execPath)}:/usr/bin:/bin`,
    EXTENSIONS_GALLERY: '{}',
  };
  writeFileSync(join(home, '.profile'), `export PATH='${env.PATH}'\n`); // extensions get the PATH of a login shell
  const { exitCode, stderr } = await orion(['vscode', 'install', '--editor', 'code-server'], env);
  assert(exitCode === 0, `the extension is installed: ${stderr}`);

  const args = ['--auth=none', '--bind-addr=127.0.0.1:0', '--disable-telemetry', '--disable-update-check'];
  const server = spawn(join(bin, 'code-server'), args, { env, detached: true });
  const exit = once(server, 'exit');
  let output = '';
  for (const stream of [server.stdout, server.stderr]) stream.on('data', (part) => (output += part));
  const stop = async (): Promise<void> => {
    if (server.exitCode === null) process.kill(-present(server.pid, 'it has started'), 'SIGKILL');
    await exit;
  };
  try {
    const url = await until(
      'code-server listens',
      () => present(/listening on (http:\S+)/.exec(output)?.[1], output),
      120_000,
    );
    return { url, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

export class Workbench {
  readonly page: Page;

  constructor(page: Page) {
    this.page = page;
  }

  get terminal(): Locator {
    return this.page.locator('.terminal-wrapper.active .xterm-rows');
  }

  row(name: string | RegExp): Locator {
    return this.page.getByRole('treeitem', { name }).first();
  }

  lens(title: string): Locator {
    return this.page.locator('.codelens-decoration a', { hasText: title });
  }

  async command(title: string): Promise<void> {
    await this.page.keyboard.press('F1');
    await this.page.locator('.quick-input-box input').fill(`>${title}`);
    await this.pick(title);
  }

  async pick(label: string): Promise<void> {
    await this.page.locator('.quick-input-list').getByText(label, { exact: true }).first().click();
  }

  async answer(title: string, text: string): Promise<void> {
    await this.page.locator('.quick-input-title', { hasText: title }).waitFor();
    await this.page.locator('.quick-input-box input').fill(text);
    await this.page.keyboard.press('Enter');
  }

  async confirm(question: string, choice: string): Promise<void> {
    await button(this.page.locator('.monaco-dialog-box', { hasText: question }), choice).click();
  }

  /** Clicks a button that appears in a row under the pointer. */
  async rowAction(name: string | RegExp, title: string): Promise<void> {
    await this.row(name).hover();
    await button(this.row(name), title).click();
  }

  async complete(typed: string, label: string): Promise<void> {
    await this.page.keyboard.type(typed);
    await this.page.keyboard.press('Control+Space');
    await this.page.locator('.suggest-widget').getByText(label, { exact: true }).click();
  }

  /** Only with WEB_SHOTS=DIRECTORY. */
  async screenshot(name: string): Promise<void> {
    const directory = process.env['WEB_SHOTS'];
    if (directory !== undefined)
      await this.page.screenshot({ path: join(directory, `${name.replaceAll(/\W+/g, '-')}.png`) });
  }
}
