// Prepares `orion start` for a Compose file: reads the cluster before the import,
// and stores the secrets and settings that the manifest refers to.

import { networkInterfaces } from 'node:os';
import type { OrionClient } from '../../../client/index.ts';
import type { ComposeDraft } from '../../../importing/compose/compose.ts';
import type { LoadOptions } from '../../../importing/compose/load/project.ts';
import type { Cluster } from '../../../importing/compose/translate/app.ts';
import { stackFactsOf } from '../../../model/network/stack-facts.ts';
import type { Node } from '../../../model/objects.ts';
import { describeHolder } from '../../../platform/net/port-holder.ts';
import { importCompose } from '../../../project/import/compose/compose.ts';
import { listIfKnown } from '../../connection/endpoints.ts';
import { readStackSource } from '../../connection/stack-source.ts';
import { type StoreOptions, storeValues } from './stored-values.ts';

/** Keeps an app on the node that has its files. The value is the name of that node. */
const nodeLabel = 'orion/node';

/** Imports a Compose project for the cluster of `client`. */
export async function importFor(
  client: OrionClient,
  paths: readonly string[],
  options: LoadOptions,
): Promise<ComposeDraft> {
  const [{ mode }, settings, services, nodes, volumes] = await Promise.all([
    client.security(),
    client.listAll('settings'),
    client.listAll('services'),
    client.listAll('nodes'),
    listIfKnown(client, 'volumes'),
  ]);
  return importCompose(paths, options, {
    isSecure: mode === 'locked',
    settings: new Set(settings.items.map(({ metadata }) => metadata.name)),
    volumes: new Set(volumes.map(({ metadata }) => metadata.name)),
    mountSources: new Set(
      services.items.flatMap(({ spec }) => spec.mounts ?? []).map(({ source }) => source),
    ),
    stacks: stackFactsOf(await readStackSource(client, mode === 'locked'), services.items, nodes.items),
    listenerOn: localNodesOf(nodes.items).kind === 'none' ? undefined : describeHolder,
    localNodes: localNodesOf(nodes.items),
  });
}

function localNodesOf(nodes: readonly Node[]): Cluster['localNodes'] {
  const own = new Set(
    Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address)),
  );
  const local = nodes.filter(({ status }) => own.has(status.address) || status.address.startsWith('127.'));
  const [first] = local;
  if (first === undefined) return { kind: 'none' };
  return local.length === nodes.length
    ? { kind: 'all' }
    : { kind: 'some', labels: { [nodeLabel]: first.metadata.name } };
}

/** Gives the cluster what the manifest of `draft` refers to. */
export async function prepareCluster(
  client: OrionClient,
  draft: ComposeDraft,
  options: StoreOptions,
): Promise<void> {
  await storeValues(client, draft, options);
  const placements = draft.services.map(
    (service) => service.get('placement') as { labels?: Record<string, string> } | undefined,
  );
  const node = placements.map((placement) => placement?.labels?.[nodeLabel]).find(Boolean);
  if (node !== undefined && (await client.get('nodes', node)).metadata.labels[nodeLabel] !== node) {
    await client.label(node, { [nodeLabel]: node });
  }
}
