// Carries out an arrangement: in the cluster, and in the proxies of this machine.

import type { OrionClient } from '../../../../client/index.ts';
import { matchesOf } from '../../../../importing/compose/translate/traefik-rule.ts';
import { shortNameOf } from '../../../../importing/image-ports.ts';
import { isOrionError, messageOf } from '../../../../lib/errors.ts';
import { appNameOf } from '../../../../model/apps.ts';
import { type Host, hostsIn } from '../../../../model/network/hosts.ts';
import { hostsSetting } from '../../../../model/network/setting-names.ts';
import type { Engine } from '../../../../platform/engine/engine.ts';
import { blockerAmong } from '../../../../views/apps/survival.ts';
import { readAppStatus } from '../../services/protect/progress.ts';
import type { Subject } from '../relations.ts';
import { textWith } from './arrangement.ts';

/** Call it before any original stops. It reads the setting again, because another host may have been adopted since the plan. */
export async function storeEntry(client: OrionClient, node: string, host: Host): Promise<void> {
  const { items } = await client.listAll('settings');
  const before = items.find(({ metadata }) => metadata.name === hostsSetting)?.spec.data;
  const text = textWith(hostsIn(before), node, host);
  if (text === before) return;
  if (text === undefined) await client.delete('settings', hostsSetting);
  else await client.putSetting(hostsSetting, text);
}

/** Apps get no automatic failover while their only way in is a proxy under Compose. Returns those among `apps` that have got it now. */
export async function protectServed(
  client: OrionClient,
  apps: readonly string[],
): Promise<readonly string[]> {
  const changed: string[] = [];
  for (const app of apps) {
    const { status } = (await readAppStatus(client, app).catch(unlessMissing)) ?? {};
    const isManual = status?.obstacles.some(({ kind }) => kind === 'manual-failover') === true;
    if (!isManual || blockerAmong(status.obstacles) !== undefined) continue;
    const { changes } = await client.protectApp(app);
    if (changes.length > 0) changed.push(app);
  }
  return changed;
}

/** The routes whose hosts are in the rules of their apps' labels for Traefik. */
export async function routesInLabels(client: OrionClient): Promise<ReadonlySet<string>> {
  const [routes, services] = await Promise.all([client.listAll('routes'), client.listAll('services')]);
  const isInLabels = (route: (typeof routes.items)[number]): boolean =>
    services.items
      .filter((one) => appNameOf(one) === appNameOf(route))
      .flatMap(({ spec }) => Object.entries(spec.container?.labels ?? {}))
      .filter(([name]) => /^traefik\.http\.routers\..+\.rule$/i.test(name))
      .flatMap(([, rule]) => matchesOf(rule, () => {}) ?? [])
      .some(({ host }) => host === route.spec.host);
  return new Set(routes.items.filter(isInLabels).map(({ metadata }) => metadata.name));
}

export async function deleteRoutes(client: OrionClient, names: readonly string[]): Promise<void> {
  for (const name of names) await client.delete('routes', name).catch(unlessMissing);
}

function unlessMissing(error: unknown): undefined {
  if (!isOrionError(error, 'NOT_FOUND')) throw error;
  return undefined;
}

/** These resolve the names in their configuration once. A reload that fails leaves them as they were, unlike a restart. */
const reloads: readonly (readonly [RegExp, readonly string[]])[] = [
  [/^(?:nginx(?:-unprivileged|-proxy-manager)?|npmplus|swag|openresty)$/, ['nginx', '-s', 'reload']],
  [/^haproxy$/, ['sh', '-c', 'kill -USR2 1']],
  [/^httpd$/, ['httpd', '-k', 'graceful']],
];

/** The containers of an app have other addresses than the originals. Returns a warning for each proxy that may not know. An
 * adopted proxy has the name of its original. */
export async function reloadProxies(engine: Engine, app: Subject): Promise<readonly string[]> {
  const warnings: string[] = [];
  const { proxies = [] } = app.access ?? {};
  for (const { name, image, isRunning } of proxies.flatMap(({ project }) => project.containers)) {
    const [, command] = reloads.find(([images]) => images.test(shortNameOf(image))) ?? [];
    if (command === undefined || !isRunning) continue;
    try {
      const { Id } = await engine.ask<{ readonly Id: string }>({
        method: 'POST',
        path: `/containers/${name}/exec`,
        body: { Cmd: command, AttachStdout: true, AttachStderr: true },
      });
      await engine.perform({ method: 'POST', path: `/exec/${Id}/start`, body: { Detach: false } });
      const { ExitCode } = await engine.ask<{ readonly ExitCode: number | null }>({
        path: `/exec/${Id}/json`,
      });
      if (ExitCode !== 0) throw new Error(`\`${command.join(' ')}\` has exited with status ${ExitCode}`);
    } catch (error) {
      warnings.push(
        `${name} may still forward to the old address of ${app.name}, so reload it: ${messageOf(error)}`,
      );
    }
  }
  return warnings;
}
