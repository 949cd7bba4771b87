// `orion ui`: opens the dashboard in a browser, logged in.

import { Option } from 'clipanion';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { messageOf } from '../../../lib/errors.ts';
import { lastingOrigins } from '../../connection/dashboard-origin.ts';
import type { Context } from '../../context.ts';
import { ClientCommand } from '../../orion-command.ts';

export class UiCommand extends ClientCommand {
  static override paths = [['ui'], ['dashboard']];
  static override usage = {
    category: 'Inspection',
    description: 'Open the dashboard in a browser, logged in.',
    details:
      'Prints the link, and opens it with the program in BROWSER or the default browser. It prefers a route with `dashboard: true`, then the shared address. In a secure cluster, the link logs in once, with the role of your token. `orion dashboard` is the same command.',
    examples: [
      ['Open the dashboard', '$0 ui'],
      ['A link for another device', '$0 ui --print'],
    ] as [string, string][],
  };

  onlyPrint = Option.Boolean('--print', false, { description: 'Only print the link' });

  protected override async run(): Promise<void> {
    const { env, stderr } = this.context;
    const { client } = this.access(); // The hub serves the dashboard of its members.
    const { path, ttlSeconds } = await client.loginLink();
    const [origin = client.peers[0] ?? ''] = await lastingOrigins(client);
    const isLocked = ttlSeconds !== undefined;
    const page = this.member === undefined ? path : path.replace('/', `/?cluster=${this.member}`);
    const url = (isLocked ? origin.replace(/^http:/, 'https:') : origin) + page;
    this.print(`${url}\n`);
    if (isLocked) stderr.write(`This link works once, within ${ttlSeconds / 60} minutes.\n`);
    const browser = this.onlyPrint ? undefined : browserOf(env);
    if (browser === undefined) return;
    const child = spawn(browser, [url], { env, detached: true, stdio: 'ignore' });
    await once(child, 'spawn').catch((error: unknown) => {
      stderr.write(`The browser did not start (${messageOf(error)}): open the link yourself.\n`);
    });
    child.unref();
  }
}

/** Undefined without a desktop, as over SSH. */
function browserOf({ BROWSER, DISPLAY, WAYLAND_DISPLAY }: Context['env']): string | undefined {
  if (BROWSER !== undefined && BROWSER !== '') return BROWSER;
  if (process.platform === 'darwin') return 'open';
  return (DISPLAY ?? WAYLAND_DISPLAY) === undefined ? undefined : 'xdg-open';
}
