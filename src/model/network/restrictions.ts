// Whose firewall applies to a published port. No node may become a way around the rules of another.
//
// W1. A client must pass the rules of the node that it calls, and of those that run the service's containers.
// W2. The rules of the node on which an app was adopted apply wherever it runs, as they were last reported. Only there, the chain INPUT
//     and the policy of a chain count, since they had closed the ports of the original.
// W3. A rule that only a kernel can apply (F2 of firewall-rules.ts) closes the port, unless the container's node has it, too.
// W4. The port of a route, or of a container on its node's network, belongs to a program. So W2 and W3 hold with the chain INPUT, and
//     the rules of a machine also hold at its kept address.
// W5. Only the proxy can serve several replicas, so W3 would close them on every machine that has a list of bans. Apart from W2, it
//     treats each of their clients as a stranger (F3 of firewall-rules.ts).

import type { Node, Service } from '../objects.ts';
import { adoptedLabel } from '../volumes/conversion.ts';
import { type Destination, type Restriction, restrictionOf } from './firewall-rules.ts';
import type { Firewall, PortFacts } from './port-facts-schema.ts';

export interface NodeRestriction extends Restriction {
  readonly node: string;
}

/** A cache: a proxy asks for each connection. */
const known = new WeakMap<Firewall, Map<string, Restriction | undefined>>();

/** What the firewall of a node does to a port of `service`. `isHome`: W2. */
export function restrictionOn(
  { firewall, guarded }: PortFacts = {},
  service: string,
  destination: Destination,
  isHome = false,
): Restriction | undefined {
  if (firewall === undefined || guarded?.includes(service) === true) return undefined;
  if (firewall.chain === 'INPUT' && !isHome) return undefined;
  const results = known.get(firewall) ?? new Map<string, Restriction | undefined>();
  known.set(firewall, results);
  const key = JSON.stringify([destination, isHome]);
  if (!results.has(key)) results.set(key, restrictionOf(firewall, destination, isHome));
  return results.get(key);
}

/** `nodes`: those whose rules apply besides W2. The home knows the port by the number that it had there. */
export function restrictionsOf(
  factsOf: (node: string) => PortFacts | undefined,
  { service, home, nodes }: { service: string; home: string | undefined; nodes: readonly string[] },
  destination: Destination & { readonly homePort?: number | undefined },
): readonly NodeRestriction[] {
  const { protocol, port, target, count, homePort = port } = destination;
  return [...new Set([...(home === undefined ? [] : [home]), ...nodes])].flatMap((node) => {
    const there = { protocol, port: node === home ? homePort : port, target, count };
    const restriction = restrictionOn(factsOf(node), service, there, node === home);
    return restriction === undefined ? [] : Object.assign({ node }, restriction);
  });
}

/** W4: what the firewalls of `nodes` do to the port of a program. */
export const inputRestrictionsOf = (
  factsOf: (node: string) => PortFacts | undefined,
  nodes: readonly string[],
  { protocol, port }: Pick<Destination, 'protocol' | 'port'>,
): readonly NodeRestriction[] =>
  nodes.flatMap((node) => {
    const { input } = factsOf(node) ?? {};
    const restriction = input && restrictionOf(input, { protocol, port, target: port }, true);
    return restriction === undefined ? [] : Object.assign({ node }, restriction);
  });

/** The field of its home's facts that restricts the ports of `service`. */
export const firewallFieldOf = ({ spec }: Service): 'firewall' | 'input' =>
  spec.container?.network === 'host' ? 'input' : 'firewall';

/** Machines name their interfaces differently. */
const withoutDevice = (rule: string): string => rule.replace(/ -i \S+/, ' -i');

/** W3: a node, and its rules that are missing. `applied`: what the kernel of the container's node does by itself. */
export function unmetAmong(
  restrictions: readonly NodeRestriction[],
  applied: Restriction | undefined,
): { readonly node: string; readonly rules: string } | undefined {
  const present = new Set(applied?.unknownRules.map(withoutDevice));
  return restrictions
    .map(({ node, unknownRules }) => ({
      node,
      rules: unknownRules.filter((rule) => !present.has(withoutDevice(rule))).join('; '),
    }))
    .find(({ rules }) => rules !== '');
}

/** By node. Once its home has been removed, a service has the rules that it had there (W2). */
export function reportedFacts(
  nodes: Iterable<Node>,
  services: Iterable<Service>,
): ReadonlyMap<string, PortFacts> {
  const facts = new Map<string, PortFacts>();
  for (const service of services) {
    const [home, firewall] = [service.metadata.labels[adoptedLabel], service.status.homeFirewall];
    if (home !== undefined && firewall !== undefined)
      facts.set(home, { ...facts.get(home), [firewallFieldOf(service)]: firewall });
  }
  for (const { metadata, status } of nodes) {
    const { held, firewall, input, guarded, listening, lan } = status.proxy ?? {};
    facts.set(metadata.name, {
      held,
      firewall,
      input,
      guarded,
      lan,
      listening: status.state === 'down' ? undefined : listening,
    });
  }
  return facts;
}
