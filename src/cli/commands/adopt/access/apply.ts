// Carries out an arrangement: in the cluster, and in the proxies that stay.

import type { OrionClient } from '../../../../client/index.ts';
import { shortNameOf } from '../../../../importing/image-ports.ts';
import { messageOf } from '../../../../lib/errors.ts';
import { type Host, hostsIn } from '../../../../model/network/hosts.ts';
import { hostsSetting } from '../../../../model/network/setting-names.ts';
import type { Engine } from '../../../../platform/engine/engine.ts';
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

/** These resolve the names in their configuration once. A reload that fails leaves them as they were, unlike a restart. */
const reloads: readonly (readonly [RegExp, readonly string[]])[] = [
  [/^(?:nginx(?:-unprivileged|-proxy-manager)?|npmplus|swag|openresty)$/, ['nginx', '-s', 'reload']],
  [/^haproxy$/, ['sh', '-c', 'kill -USR2 1']],
  [/^httpd$/, ['httpd', '-k', 'graceful']],
];

/** The containers of an app have other addresses than the originals. Returns a warning for each proxy that may not know. */
export async function reloadProxies(engine: Engine, app: Subject): Promise<readonly string[]> {
  const warnings: string[] = [];
  const { proxies = [] } = app.access ?? {};
  for (const { id, name, image, isRunning } of proxies.flatMap(({ project }) => project.containers)) {
    const [, command] = reloads.find(([images]) => images.test(shortNameOf(image))) ?? [];
    if (command === undefined || !isRunning) continue;
    try {
      const { Id } = await engine.ask<{ readonly Id: string }>({
        method: 'POST',
        path: `/containers/${id}/exec`,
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
