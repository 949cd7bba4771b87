// The nodes that run on this machine.

import { networkInterfaces } from 'node:os';
import type { Node } from '../model/objects.ts';

export function localNodesOf(nodes: readonly Node[]): readonly string[] {
  const own = new Set(
    Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address)),
  );
  return nodes
    .filter(({ status }) => own.has(status.address) || status.address.startsWith('127.'))
    .map(({ metadata }) => metadata.name);
}
