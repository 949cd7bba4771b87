// The check of `orion doctor` for tunnels that defeat the rule for private routes (src/model/network/tunnels.ts).

import type { OrionClient } from '../../client/client.ts';
import { shortNameOf } from '../../importing/image-ports.ts';
import { isPrivateRoute } from '../../model/network/private-hosts.ts';
import { proxySetting } from '../../model/network/setting-names.ts';
import { isTunnelProgram, type Tunnel, tunnelWarningOf } from '../../model/network/tunnels.ts';
import type { Service } from '../../model/objects.ts';
import { namesIn } from '../../platform/fs/directories.ts';
import { readOr } from '../../platform/process/proc-files.ts';
import { quickTool, tryRun } from '../../platform/process/run.ts';
import { type Finding, warning } from './finding.ts';

/** Only for a cluster whose isolation is strict. */
export async function examineTunnels(client: OrionClient): Promise<readonly Finding[]> {
  const [routes, services, settings] = await Promise.all([
    client.listAll('routes'),
    client.listAll('services'),
    client.listAll('settings', { fieldSelector: `metadata.name=${proxySetting}` }),
  ]);
  if (!routes.items.some(({ spec }) => isPrivateRoute(spec))) return [];
  const tunnels = [...services.items.flatMap(tunnelOf), ...(await findTunnels())];
  const found = tunnelWarningOf(tunnels, settings.items[0]?.spec.data);
  return found === undefined ? [] : [{ check: 'tunnels', ...warning(found.problem, found.hint) }];
}

function tunnelOf({ metadata: { name }, spec }: Service): readonly Tunnel[] {
  const words = [...Object.keys(spec.env), ...(spec.command ?? []), ...spec.args];
  if (spec.stopped === true || !isTunnelProgram(shortNameOf(spec.image ?? ''), words)) return [];
  return [
    {
      name,
      isOnHost:
        spec.container?.network === 'host' ||
        (spec.app === undefined && !spec.ports.some(({ target }) => target !== undefined)),
    },
  ];
}

/** Those in this machine's network. Only root may read the namespace of another user's process, but everyone its routes. */
async function findTunnels(): Promise<readonly Tunnel[]> {
  const routes = readOr('/proc/self/net/route');
  const programs = namesIn('/proc')
    .filter((pid) => /^\d+$/.test(pid))
    .map((pid) => ({ pid, name: readOr(`/proc/${pid}/comm`).trim() }))
    .filter(({ name }) => name === 'tailscaled' || isTunnelProgram(name))
    .filter(({ pid }) => readOr(`/proc/${pid}/net/route`) === routes)
    .map(({ name }) => name);
  const hasFunnel = programs.includes('tailscaled') && (await isFunnelOn());
  return programs
    .filter((name) => name !== 'tailscaled' || hasFunnel)
    .map((name) => ({ name, isOnHost: true }));
}

async function isFunnelOn(): Promise<boolean> {
  const { stdout } = await tryRun(['tailscale', 'serve', 'status', '--json'], quickTool);
  return stdout.includes('"AllowFunnel"');
}
