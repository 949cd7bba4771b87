// Reads collections once, for the views that the CLI shares with the UIs.

import type { OrionClient } from '../../client/index.ts';
import type { ListOptions } from '../../client/options.ts';
import type { Collection } from '../../model/kinds.ts';
import { World } from '../../views/model/world.ts';
import { listItems } from './endpoints.ts';

export async function readWorld(
  client: OrionClient,
  collections: readonly Collection[],
  options: Pick<ListOptions, 'consistency'> = {},
): Promise<World> {
  const lists = await Promise.all(collections.map((one) => listItems(client, one, options)));
  const world = new World();
  world.reset(lists.flat(), 0);
  return world;
}
