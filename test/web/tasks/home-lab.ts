// A secure cluster with Podman on a network of its own. A laptop there runs Chromium and a git server that asks for a token.

import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { AppLab } from '../../apps/app-lab.ts';
import { mainFile } from '../../e2e/program.ts';
import { Pane } from '../../e2e/tmux.ts';
import { commitFiles } from '../../git/commit-files.ts';
import { launchBrowser, type Tab } from '../browser.ts';
import { logIn } from '../shop.ts';

export const gitToken = 'ada:sesame';

export interface Laptop extends Tab {
  /** Runs a command as admin, and resolves with its output. */
  orion(...args: readonly string[]): Promise<string>;
  /** Opens the terminal UI as admin, or with `token`. */
  tui(token?: string): Pane;
  close(): Promise<void>;
}

/** Secures the cluster, and logs in. Names below home.arpa lead to the node. */
export async function openLaptop(lab: AppLab, role = 'developer'): Promise<Laptop> {
  const { stranger, node } = lab;
  const run = async (...args: readonly string[]): Promise<string> => {
    const { exitCode, stdout, stderr } = await lab.orion(...args);
    if (exitCode !== 0) throw new Error(`orion ${args.join(' ')}: ${stderr}`);
    return stdout;
  };
  const context = /^Context (\S+)/m.exec(await run('cluster', 'lock'))?.[1] ?? '';
  const orion: Laptop['orion'] = (...args) =>
    run(...args.toSpliced([...args, '--'].indexOf('--'), 0, '--context', context));
  // With --yes, it would disconnect an agent that is late.
  await lab.cluster.until('the agent has its certificate', () => orion('cluster', 'lock', '--finish'));
  const { token } = JSON.parse(
    await orion('token', 'create', '--name', 'ada', '--role', role, '-o', 'json'),
  ) as { token: string };
  const browser = await launchBrowser(stranger, [
    `--host-resolver-rules=MAP *.home.arpa ${node.box.address}`,
  ]);
  const tab = await logIn(
    browser,
    { api: `https://${stranger.address}:6060`, token },
    { permissions: ['clipboard-read', 'clipboard-write'] },
  );
  const tui: Laptop['tui'] = (own) => {
    const words = [...stranger.prefix, process.execPath, mainFile, 'tui', '--context', context];
    const pane = new Pane({
      command: `${words.map((word) => `'${word}'`).join(' ')}; exec cat`,
      env: { XDG_STATE_HOME: mkdtempSync(join(lab.directory, 'tui-')), ...(own && { ORION_TOKEN: own }) },
    });
    onTestFinished(() => pane.stop());
    return pane;
  };
  return { ...tab, orion, tui, close: () => browser.close() };
}

/** It ends with the lab. */
export async function serveGit(lab: AppLab): Promise<void> {
  const { stranger, directory } = lab;
  mkdirSync(join(directory, 'cgi-bin'));
  const script = `#!/bin/sh\nGIT_PROJECT_ROOT='${directory}' GIT_HTTP_EXPORT_ALL=1 exec git http-backend\n`;
  writeFileSync(join(directory, 'cgi-bin/git'), script, { mode: 0o755 });
  writeFileSync(join(directory, 'httpd.conf'), `/cgi-bin:${gitToken}\n`);
  writeFileSync(join(directory, 'index.html'), 'git');
  const [program, ...args] = [
    ...stranger.prefix,
    'busybox',
    'httpd',
    '-f',
    '-h',
    directory,
    '-c',
    join(directory, 'httpd.conf'),
  ];
  spawn(program, args, { stdio: 'ignore' });
  await lab.cluster.until('the git server listens', () => lab.fetch(stranger, `http://${stranger.address}/`));
}

/** Commits `files` to the repository `name`, and returns its URL. */
export function commit(lab: AppLab, name: string, files: Readonly<Record<string, string>>): string {
  commitFiles(join(lab.directory, name), files);
  return `http://${lab.stranger.address}/cgi-bin/git/${name}`;
}
