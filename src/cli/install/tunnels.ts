// The check of `orion doctor` for tunnels that defeat the rule for private routes (src/model/network/tunnels.ts).

import type { OrionClient } from '../../client/client.ts';
import { shortNameOf } from '../../importing/image-ports.ts';
import { isPrivateRoute } from '../../model/network/private-hosts.ts';
import { isTcpTunnel, tunnelWarningOf } from '../../model/network/tunnels.ts';
import { namesIn } from '../../platform/fs/directories.ts';
import { readOr } from '../../platform/process/proc-files.ts';
import { type Finding, warning } from './finding.ts';

export async function examineTunnels(client: OrionClient): Promise<readonly Finding[]> {
  const [routes, services] = await Promise.all([client.listAll('routes'), client.listAll('services')]);
  if (!routes.items.some(({ spec }) => isPrivateRoute(spec))) return [];
  const names = services.items
    .filter(({ spec }) => spec.stopped !== true && isTcpTunnel(shortNameOf(spec.image ?? '')))
    .map(({ metadata }) => metadata.name)
    .concat(findTunnels());
  if (names.length === 0) return [];
  const { problem, hint } = tunnelWarningOf(names);
  return [{ check: 'tunnels', ...warning(problem, hint) }];
}

/** Those that run on this machine. */
const findTunnels = (): readonly string[] =>
  namesIn('/proc')
    .filter((pid) => /^\d+$/.test(pid))
    .map((pid) => readOr(`/proc/${pid}/comm`).trim())
    .filter(isTcpTunnel);
