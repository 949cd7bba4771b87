// `orion ui`: opens the dashboard in a browser, logged in.

import { Option } from 'clipanion';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { messageOf } from '../../../lib/errors.ts';
import { lastingOrigins } from '../../connection/dashboard-origin.ts';
import type { Context } from '../../context.ts';
import { ClientCommand } from '../../orion-command.ts';
import { handOver } from './link-handover.ts';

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
    const open = async (target: string): Promise<void> => {
      const child = spawn(browser, [target], { env, detached: true, stdio: 'ignore' });
      child.unref();
      await once(child, 'spawn');
    };
    // Without a desktop, BROWSER opens the link on another machine, as in a remote editor.
    await (isLocked && hasDesktop(env) ? handOver(url, open) : open(url)).catch((error: unknown) => {
      stderr.write(`The browser did not start (${messageOf(error)}): open the link yourself.\n`);
    });
  }
}

const hasDesktop = ({ DISPLAY, WAYLAND_DISPLAY }: Context['env']): boolean =>
  (DISPLAY ?? WAYLAND_DISPLAY) !== undefined;

/** Undefined without a desktop, as over SSH. */
function browserOf(env: Context['env']): string | undefined {
  const { BROWSER } = env;
  if (BROWSER !== undefined && BROWSER !== '') return BROWSER;
  if (process.platform === 'darwin') return 'open';
  return hasDesktop(env) ? 'xdg-open' : undefined;
}
