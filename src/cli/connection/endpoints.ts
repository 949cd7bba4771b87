// Reads the objects that determine the URLs of services.

import { networkInterfaces } from 'node:os';
import type { OrionClient } from '../../client/index.ts';
import type { ListOptions } from '../../client/options.ts';
import type { Collection, Collections } from '../../model/kinds.ts';
import { Endpoints } from '../../views/apps/endpoints.ts';

export const isLocalAddress = (address: string): boolean =>
  Object.values(networkInterfaces()).some((all) => all?.some((one) => one.address === address));

export async function listItems<Name extends Collection>(
  client: OrionClient,
  collection: Name,
  options: Pick<ListOptions, 'consistency'> = {},
): Promise<readonly Collections[Name][]> {
  return (await client.listAll(collection, options)).items;
}

export async function readEndpoints(client: OrionClient): Promise<Endpoints> {
  const [routes, nodes, addresses] = await Promise.all([
    listItems(client, 'routes'),
    listItems(client, 'nodes'),
    listItems(client, 'addresses'),
  ]);
  return new Endpoints({ routes, nodes, addresses }, isLocalAddress);
}
