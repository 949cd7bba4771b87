// `orion ui`: opens the dashboard in a browser, logged in.

import { Option } from 'clipanion';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { OrionClient } from '../../../client/index.ts';
import { addressOfUrl } from '../../../lib/address.ts';
import { isOrionError, messageOf, OrionError } from '../../../lib/errors.ts';
import { isListening } from '../../../platform/net/sockets.ts';
import { routeOrigins } from '../../../views/dashboard-origins.ts';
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
    const { path, ttlSeconds } = await client.loginLink().catch((error: unknown) => {
      if (!isOrionError(error, 'NOT_FOUND')) throw error;
      throw new OrionError('CONFLICT', `${client.peers[0]} has no dashboard yet: upgrade that peer`);
    });
    const origin = await dashboardOrigin(client);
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

const connectMs = 1_500;

/**
 * Prefers an origin that survives the loss of a machine, if this machine reaches one: a route with `dashboard: true`, else the
 * shared address, else the peer in use.
 */
async function dashboardOrigin(client: OrionClient): Promise<string> {
  const origins = [await readRouteOrigins(client), client.sharedUrl ?? []].flat();
  const reachable = await Promise.all(
    origins.map((origin) => isListening(addressOfUrl(origin), { signal: AbortSignal.timeout(connectMs) })),
  );
  return origins[reachable.indexOf(true)] ?? client.peers[0] ?? '';
}

/** The reads are stale, so that they work without a quorum. */
async function readRouteOrigins(client: OrionClient): Promise<readonly string[]> {
  try {
    const routes = await client.listAll('routes', {
      consistency: 'stale',
      fieldSelector: 'spec.dashboard=true',
    });
    if (routes.items.length === 0) return [];
    const certificates = await client.listAll('certificates', { consistency: 'stale' });
    return routeOrigins(routes.items, certificates.items);
  } catch (error) {
    if (isOrionError(error)) return []; // Peers of earlier releases lack the field.
    throw error;
  }
}
