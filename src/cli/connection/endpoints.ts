// Reads the objects that determine the URLs of services.

import { networkInterfaces } from 'node:os';
import type { OrionClient } from '../../client/index.ts';
import { isOrionError } from '../../lib/errors.ts';
import type { Collection, Collections } from '../../model/kinds.ts';
import { Endpoints } from '../../views/apps/endpoints.ts';

export const isLocalAddress = (address: string): boolean =>
  Object.values(networkInterfaces()).some((all) => all?.some((one) => one.address === address));

/** Empty if the peers are of a release that lacks the kind. */
export async function listIfKnown<Name extends Collection>(
  client: OrionClient,
  collection: Name,
): Promise<readonly Collections[Name][]> {
  try {
    return (await client.listAll(collection)).items;
  } catch (error) {
    if (isOrionError(error, 'NOT_FOUND')) return [];
    throw error;
  }
}

export async function readEndpoints(client: OrionClient): Promise<Endpoints> {
  const objects = await client.listKinds(['Route', 'Node', 'Address']);
  const routes = objects.filter((one) => one.kind === 'Route');
  const nodes = objects.filter((one) => one.kind === 'Node');
  const addresses = objects.filter((one) => one.kind === 'Address');
  return new Endpoints({ routes, nodes, addresses }, isLocalAddress);
}
