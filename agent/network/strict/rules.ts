// The nftables rules of strict isolation (src/model/network/segments.ts). They follow from the cluster's rows alone, so they are in
// place before a bridge exists, and no address of a container appears in them.
//
// - Nothing is forwarded to the bridge of an app but replies, and what orion has translated (../published/rules.ts). So the address of
//   a container is of no use on another bridge. Containers of Compose can join a shared bridge, and keep the ports that the engine publishes.
// - The address of a closed service accepts only this machine, its ambassador, and the bridges of the segments that share a network with it.
// - An internal segment reaches those addresses, too, and nothing else. A link leads nowhere.
// - No container reaches the loopback addresses, which engines open to bridges for their published ports.
// - No container borrows the rights of a neighbour by using it as a router.
//
// They only ever refuse. The rules of the names (../names/rules.ts) lead an accepted connection to the proxy, and change its source.
// After a flush, it would reach any program of the node instead, so one from a container or another machine must have that source.

import { groupBy } from '../../../src/lib/group-by.ts';
import type { SegmentsRow } from '../../../src/model/network/segment-schema.ts';
import { routedAddressOf, routedRange } from '../../../src/model/network/service-address.ts';
import { agentLimits } from '../../limits.ts';
import { bridgeOf, networksOf, partsOf } from '../../runtimes/containers/app-bridges.ts';
import { isCarried, isFromAmbassador } from '../published/marks.ts';

interface StrictRules {
  /** The body of a table of the family `inet`. Of two such tables, the one with the lower priority records the refusals. */
  readonly bodyAt: (priority: number) => string;
  readonly bridges: ReadonlySet<string>;
}

/** The set with the client and the service of each recent refusal. */
export const refusedSet = 'refused';

type Segments = SegmentsRow['segments'];

const keyOf = (segment: Segments[number]): string => `${segment.app} ${partsOf(segment)}`;

/** A container outlasts its segment while it stops, or if it must not restart. Its bridges then stay closed, and lose their rights. */
export function withFormer(current: Segments, former: Segments): Segments {
  const keys = new Set(current.map(keyOf));
  return [...current, ...former.flatMap((one) => (keys.has(keyOf(one)) ? [] : { ...one, reaches: [] }))];
}

interface Node {
  readonly agentId: string;
  /** The engine's DNS server listens on each bridge, as that of Podman does. */
  readonly servesNames: boolean;
  /** Of the networks that the agent creates for several apps. They are closed like those of one app. */
  readonly sharedBridges?: readonly { readonly bridge: string; readonly isInternal: boolean }[];
}

export function strictRulesOf(
  { closed, segments }: SegmentsRow,
  { agentId, servesNames, sharedBridges = [] }: Node,
): StrictRules {
  const [bridges, sealed] = [new Set<string>(), new Set<string>()];
  const allowed: string[] = [];
  const closedAt = groupBy(closed, routedAddressOf);
  for (const segment of segments) {
    const [own = '', ...links] = networksOf(segment.app, segment).map((one) => bridgeOf(agentId, one));
    for (const bridge of [own, ...links]) bridges.add(bridge);
    for (const bridge of segment.isInternal === true ? [own, ...links] : links) sealed.add(bridge);
    const reached = new Set(segment.reaches);
    // A name can be chosen so that it has the address of another service.
    for (const address of segment.reaches.map(routedAddressOf))
      if ((closedAt.get(address) ?? []).every((one) => reached.has(one)))
        allowed.push(`"${own}" . ${address}`);
  }
  for (const { bridge, isInternal } of sharedBridges) {
    bridges.add(bridge);
    if (isInternal) sealed.add(bridge);
  }
  const [all, sealedOnes] = [[...bridges].map(quoted), [...sealed].map(quoted)];
  const pairs = all.map((one) => `${one} . ${one}`);
  const sets = [
    setOf('bridges', 'ifname', all),
    setOf('within', 'ifname . ifname', pairs),
    setOf('sealed', 'ifname', sealedOnes),
    setOf(
      'shared',
      'ifname',
      sharedBridges.map(({ bridge }) => quoted(bridge)),
    ),
    setOf('closed', 'ipv4_addr', closed.map(routedAddressOf)),
    setOf('allowed', 'ifname . ipv4_addr', allowed),
  ];
  return { bridges, bodyAt: (priority) => `${sets.join('\n')}\n${chainsAt(priority, servesNames)}` };
}

const quoted = (bridge: string): string => `"${bridge}"`;

const setOf = (name: string, type: string, elements: readonly string[]): string =>
  `set ${name} { type ${type}; ${elements.length > 0 ? `elements = { ${[...new Set(elements)].join(',\n')} };` : ''} }`;

/** The direction counts, and not the state, so that a connection from before the rules ends, too. */
const chainsAt = (priority: number, servesNames: boolean): string => `
set ${refusedSet} {
  type ipv4_addr . ipv4_addr; flags dynamic, timeout
  size ${agentLimits.refusalsMax}; timeout ${agentLimits.refusalSeconds}s
}
chain refuse {
  ct original ip daddr ${routedRange} update @${refusedSet} { ip saddr . ct original ip daddr }
  meta l4proto tcp reject with tcp reset
  reject
}
chain forged {
  type filter hook prerouting priority ${priority - 300}
  ip daddr 127.0.0.0/8 iifname != "lo" drop
  iifname @bridges meta nfproto ipv4 fib daddr type local fib saddr . iif oif missing drop
}
chain input {
  type filter hook input priority ${priority}
  iifname "lo" accept
  iifname . ip daddr @allowed accept
  ip daddr ${routedRange} ${isFromAmbassador} accept
  ip daddr @closed goto refuse
  iifname != @sealed accept
  ct direction reply accept
  ${servesNames ? 'meta nfproto ipv4 fib daddr . iif type local meta l4proto { tcp, udp } th dport 53 accept' : ''}
  goto refuse
}
chain untranslated {
  type filter hook input priority ${priority + 110}
  iifname @sealed ip daddr ${routedRange} ip saddr != ${routedRange} drop
  iifname != "lo" ip daddr ${routedRange} ip saddr != ${routedRange} ct direction original drop
}
chain named {
  ct direction reply accept
  iifname . ct original ip daddr @allowed accept
  ${isFromAmbassador} accept
  ct original ip daddr @closed goto refuse
  iifname @sealed goto refuse
}
chain forward {
  type filter hook forward priority ${priority}
  ${isCarried} ct original ip daddr ${routedRange} goto named
  iifname . oifname @within accept
  iifname @sealed goto refuse
  oifname @sealed drop
  oifname != @bridges accept
  ct direction reply accept
  ${isCarried} accept
  oifname @shared ct status dnat ct original ip daddr != ${routedRange} accept
  drop
}`;
