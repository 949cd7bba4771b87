// The port that a web app publishes if the user has chosen none. It derives from the name, so it stays the same.

import { fnv1a } from '../lib/fnv.ts';
import type { ClusterFacts } from '../model/commit-plan.ts';
import { firstFree } from '../model/network/port-ranges.ts';

/** Below the ports of replicas, and above those that the programs of a node usually have. */
const defaultPorts = { first: 18_000, count: 1_000 };

export function defaultPortOf(app: string, { takenPorts = [], stacks }: ClusterFacts): number {
  const port = defaultPorts.first + (fnv1a(app) % defaultPorts.count);
  const ofTcp = stacks?.ports.filter(({ protocol }) => protocol === 'tcp') ?? [];
  return firstFree({ port }, [...takenPorts.map((one) => ({ port: one })), ...ofTcp]) ?? port;
}
