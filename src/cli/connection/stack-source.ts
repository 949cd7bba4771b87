// Reads what an import needs to know about other stacks, besides services and nodes.

import type { OrionClient } from '../../client/index.ts';
import type { StackSource } from '../../model/network/stack-facts.ts';
import { listItems } from './endpoints.ts';

export async function readStackSource(client: OrionClient, isSecure: boolean): Promise<StackSource> {
  const [{ peers, level }, routes, caller] = await Promise.all([
    client.cluster(),
    listItems(client, 'routes'),
    isSecure ? client.whoami() : { role: 'admin' },
  ]);
  return { isAdmin: caller.role === 'admin', routes, peers, level: level?.active };
}
