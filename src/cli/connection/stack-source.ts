// Reads what an import needs to know about other stacks, besides services and nodes.

import type { OrionClient } from '../../client/index.ts';
import type { StackSource } from '../../model/network/stack-facts.ts';
import { listIfKnown } from './endpoints.ts';

export async function readStackSource(client: OrionClient, isSecure: boolean): Promise<StackSource> {
  const [{ level, peers }, routes, caller] = await Promise.all([
    client.cluster(),
    listIfKnown(client, 'routes'),
    isSecure ? client.whoami() : { role: 'admin' },
  ]);
  return { level: level?.active, isAdmin: caller.role === 'admin', routes, peers };
}
