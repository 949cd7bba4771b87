// Whose firewall applies to a published port. No node may become a way around the rules of another.
//
// R1. The rules of the node that runs the only container of a service apply, through whichever node a client comes.
// R2. The rules of the node on which an app was adopted apply wherever it runs, as they were last reported. There, the policy of the
//     chain FORWARD counts, too, since it had closed the ports of Podman.
// R3. A rule that only its own kernel can apply (F2 of firewall-rules.ts) closes the port, unless the container's node has it, too.

import { type Destination, type Restriction, restrictionOf } from './firewall-rules.ts';
import type { Firewall, PortFacts } from './port-facts-schema.ts';

export interface NodeRestriction extends Restriction {
  readonly node: string;
}

/** A cache: a proxy asks for each connection. */
const known = new WeakMap<Firewall, Map<string, Restriction | undefined>>();

/** What the firewall of a node does to a port of `service`. `isHome`: R2. */
export function restrictionOn(
  { firewall, guarded }: PortFacts = {},
  service: string,
  destination: Destination,
  isHome = false,
): Restriction | undefined {
  if (firewall === undefined || guarded?.includes(service) === true) return undefined;
  const results = known.get(firewall) ?? new Map<string, Restriction | undefined>();
  known.set(firewall, results);
  const hasPolicy = isHome || firewall.chain === 'INPUT';
  const key = JSON.stringify([destination, hasPolicy]);
  if (!results.has(key)) results.set(key, restrictionOf(firewall, destination, hasPolicy));
  return results.get(key);
}

/** `nodes`: those whose rules apply besides R2. The home knows the port by the number that it had there. */
export function restrictionsOf(
  factsOf: (node: string) => PortFacts | undefined,
  { service, home, nodes }: { service: string; home: string | undefined; nodes: readonly string[] },
  destination: Destination & { readonly homePort?: number | undefined },
): readonly NodeRestriction[] {
  const { protocol, port, target, count, homePort = port } = destination;
  return [...new Set([...(home === undefined ? [] : [home]), ...nodes])].flatMap((node) => {
    const there = { protocol, port: node === home ? homePort : port, target, count };
    const restriction = restrictionOn(factsOf(node), service, there, node === home);
    return restriction === undefined ? [] : { node, ...restriction };
  });
}

/** R3. `applied`: what the kernel of the container's node does by itself. */
export const unmetAmong = (
  restrictions: readonly NodeRestriction[],
  applied: Restriction | undefined,
): NodeRestriction | undefined =>
  restrictions.find(({ unknownRule }) => unknownRule !== undefined && unknownRule !== applied?.unknownRule);
