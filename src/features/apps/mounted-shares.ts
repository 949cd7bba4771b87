// Asks the nodes for the shares that they have mounted, if a service may use one. The state does not record their servers.

import { agentSupports } from '../../model/capabilities.ts';
import { workersOf } from '../../model/scheduling/witness.ts';
import { listShares, type MountedShare } from '../../protocol/agent/paths.ts';
import type { Agents } from '../../server/dispatcher/agents.ts';
import type { View } from '../../server/state/view.ts';
import { sharedSourcesOf } from './control/dependencies.ts';

export async function mountedShares(
  view: View,
  agents: Pick<Agents, 'call'>,
): Promise<readonly MountedShare[]> {
  if (![...view.services.values()].some((one) => sharedSourcesOf(one).length > 0)) return [];
  const responses = await Promise.all(
    workersOf(view.nodes.values())
      .filter((node) => node.status.state === 'ready' && agentSupports(node, 'level6'))
      .map(({ metadata }) => agents.call(metadata.name, listShares, {})),
  );
  return responses.flatMap((response) => response?.shares ?? []);
}
