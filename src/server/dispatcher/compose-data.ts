// Searches the nodes for data of a Compose project that an app would start without. It serves the deployments that cannot
// convert that data: a pasted file, a commit, and `orion start` without the role admin.

import { OrionError } from '../../lib/errors.ts';
import { agentSupports } from '../../model/capabilities.ts';
import type { Manifest } from '../../model/command.ts';
import { mountsVolume } from '../../model/services/volumes.ts';
import { composeDataText, volumesIn } from '../../model/volumes/compose-data.ts';
import type { ComposeData } from '../../model/volumes/conversion-schema.ts';
import { isRefillable } from '../../model/volumes/returning.ts';
import { findComposeData } from '../../protocol/agent/compose-data.ts';
import type { View } from '../state/view.ts';
import type { Agents } from './agents.ts';

interface Leader {
  readonly view: View;
  readonly agents: Pick<Agents, 'call'>;
}

/** `mounted`: the volumes of the app. Throws BUSY if a node that is ready does not respond. */
export async function searchComposeData(
  { view, agents }: Leader,
  app: string,
  mounted: readonly string[],
): Promise<readonly ComposeData[]> {
  const services = [...view.services.values()];
  const filled = [...view.table('volume').values()].filter(
    (one) => one.status.phase === 'ready' && !isRefillable(one),
  );
  const volumes = mounted.filter(
    (name) =>
      !filled.some(({ metadata }) => metadata.name === name) &&
      !services.some(({ spec }) => mountsVolume(spec, name)),
  );
  const isNew = [...services, ...filled].every(({ metadata }) => metadata.owner !== app);
  if (!isNew && volumes.length === 0) return [];
  const nodes = [...view.nodes.values()].filter(
    (node) => node.status.state === 'ready' && agentSupports(node, 'level6'),
  );
  const all = await Promise.all(
    nodes.map(async ({ metadata: { name: node } }) => {
      const found = await agents.call(node, findComposeData, { ...(isNew && { app }), volumes });
      if (found === undefined) throw new OrionError('BUSY', `The agent of ${node} has not responded.`);
      return { node, containers: found.containers, volumes: found.volumes };
    }),
  );
  return all.filter((one) => one.containers.length + one.volumes.length > 0);
}

/** Throws CONFLICT, or BUSY. */
export async function assertNoComposeData(
  leader: Leader,
  app: string,
  manifests: readonly Manifest[],
): Promise<void> {
  const [found] = await searchComposeData(leader, app, volumesIn(manifests));
  if (found !== undefined) throw new OrionError('CONFLICT', composeDataText(app, found));
}
