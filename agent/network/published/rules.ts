// The nftables table that carries out a plan (plan.ts).
//
// R1. Clients on this machine and in its containers appear with the node's address, wherever the container runs.
// R2. A packet is passed on only if it belongs to no connection that this machine knows. A response to one of its own may have any port.
// R3. A packet that is passed on gets a low TTL, and one with a low TTL is not passed on. So none goes in circles while nodes disagree.
// R4. A tracked UDP flow would outlive its container for as long as its client keeps sending. So each destination has its own zone of
//     the tracking table, and a flow starts again when its port leads elsewhere.
// R5. An ICMP error about a response, such as "fragmentation needed", takes the way of the port that it quotes.
// R6. After a move, the new node passes the packets of connections that it has not seen begin to the previous one.
// R7. A container outside an app is on the engine's default bridge, which is not orion's to close. So its address is closed to other
//     machines and bridges, as bridge-firewall.ts does for an app.

import { fnv1a } from '../../../src/lib/fnv.ts';
import { groupBy } from '../../../src/lib/group-by.ts';
import type { Spans } from '../../../src/model/network/address-spans.ts';
import { addressText } from '../../../src/model/network/app-ranges.ts';
import { routedRange } from '../../../src/model/network/service-address.ts';
import { macvlan } from '../../address/link.ts';
import { carriedMark, isCarried, localMark, passedTtl, sendingTo } from './marks.ts';
import type { Carried, Named, Plan } from './plan.ts';
import { type Lan, probeChains, probeRules } from './way-probe.ts';

export interface Surroundings {
  /** Undefined if the node's address is on none of its interfaces. */
  readonly lan: Lan | undefined;
  /** The interfaces of containers. A final `*` matches the rest of a name. */
  readonly bridges: readonly string[];
  /** The firewall drops packets from one bridge to another, so containers reach each other through the proxy. */
  readonly separatesBridges: boolean;
  /** The addresses of the containers outside apps (R7). */
  readonly standalone?: readonly string[];
}

/** The TTL of a packet that was passed on a second time (R6). */
const returnedTtl = 4;

/** Closes these addresses to new connections that orion has not translated (R7). */
const closingChain = (addresses: readonly string[]): string =>
  addresses.length === 0
    ? ''
    : `chain standalone { type filter hook forward priority -1
  ${isCarried} accept
  iifname { "docker0", "podman0", "cni-podman0" } accept
  ip daddr { ${addresses.join(', ')} } ct state new drop
}`;

/** The body of a table of the family `ip`. Engines translate addresses at priority -100, and the names of services at -120. */
export function rulesOf({ carried, named }: Pick<Plan, 'carried' | 'named'>, around: Surroundings): string {
  const { lan, bridges } = around;
  const fromBridges = (chain: string): string =>
    bridges.map((name) => `iifname "${name}" goto ${chain}`).join('\n  ');
  const onlyCarried = `ip daddr { 127.0.0.0/8, ${routedRange} } accept`;
  return `
${namedChains(named)}
${closingChain(around.standalone ?? [])}
chain names_prerouting { type nat hook prerouting priority -130
  ${around.separatesBridges ? '' : fromBridges('names')}
}
chain names_output { type nat hook output priority -130; goto names; }
${dispatch('inside', carried, (one) => insideRules(one, around))}
${dispatch('outside', carried, outsideRules)}
chain translate_prerouting { type nat hook prerouting priority -95
  ${onlyCarried}
  ${fromBridges('inside')}
  goto outside
}
chain translate_output { type nat hook output priority -95
  ${onlyCarried}
  goto inside
}
chain source { type nat hook postrouting priority 95
  ct mark & ${localMark} == 0 accept
  ${lan === undefined ? '' : `ct original ip daddr != ${routedRange} snat to ${lan.address}`}
  masquerade
}
${dispatch('zones', carried, zoneRules, { hasErrors: true })}
chain untracked_prerouting { type filter hook prerouting priority -290
  ${lan === undefined ? '' : probeRules}
  goto zones
}
chain untracked_output { type filter hook output priority -290; ct state untracked accept; goto zones; }
${lan === undefined ? '' : passChains(carried, lan) + probeChains(lan)}`;
}

const setOf = (elements: readonly (string | number)[]): string => `{ ${[...new Set(elements)].join(', ')} }`;

/** The matches for the addresses of a port. */
const destinationsOf = ({ own, others }: Pick<Carried, 'own' | 'others'>): readonly string[] => [
  ...(own === 'all' ? ['fib daddr type local'] : []),
  ...(own !== 'all' && own.length > 0 ? [`ip daddr ${setOf(own)} fib daddr type local`] : []),
  ...(others.length > 0 ? [`ip daddr ${setOf(others)} fib daddr type != local`] : []),
];

const denialOf = (denied: Spans, match: string): readonly string[] =>
  denied.length === 0
    ? []
    : [`${match} ip saddr ${setOf(denied.map((span) => span.map(addressText).join('-')))} drop`];

const marking = (...marks: readonly string[]): string =>
  `ct mark set ct mark | ${marks.reduce((all, mark) => all | Number(mark), 0)}`;

/** nftables can keep the ports of a range, but not shift them. */
function translation({ protocol, port, count }: Carried, address: string, target: number): string {
  if (target === port) return `dnat to ${address}`;
  if (count === 1) return `meta l4proto ${protocol} dnat to ${address}:${target}`;
  const shifts = Array.from({ length: count }, (_, at) => `${port + at} : ${target + at}`);
  return `meta l4proto ${protocol} dnat to ${address} : ${protocol} dport map ${setOf(shifts)}`;
}

function outsideRules(carried: Carried): readonly string[] {
  const { way, port } = carried;
  if (way.kind === 'node') return [];
  const action =
    way.kind === 'host'
      ? translation(carried, way.address, port)
      : `${marking(carriedMark)} ${translation(carried, way.address, way.port)}`;
  return destinationsOf(carried).flatMap((match) =>
    denialOf(carried.denied, match).concat(`${match} ${action}`),
  );
}

/** R1. A bridge does not send a packet back to the container that it came from, so the proxy serves a container that calls itself. */
function insideRules(carried: Carried, { separatesBridges }: Surroundings): readonly string[] {
  const { way, count, own } = carried;
  if (way.kind === 'host') return outsideRules(carried);
  if (way.port === undefined) return [];
  const client = separatesBridges ? 'fib saddr type local' : `ip saddr != ${way.address}`;
  const action = `${marking(carriedMark, localMark)} ${translation(carried, way.address, way.port)}`;
  // Another machine's programs may listen within a range, and this one does not know where.
  const others = count > 1 && carried.isVacant !== true ? [] : carried.others;
  return destinationsOf({ own, others }).map(
    (match) => `${match} ${way.kind === 'container' ? client : ''} ${action}`,
  );
}

/** R4. Only the client's direction has the zone, so responses find their flow without a rule. */
function zoneRules(carried: Carried): readonly string[] {
  const { way, protocol, own, others } = carried;
  if (protocol !== 'udp') return [];
  const zone = 1 + (fnv1a(`${way.address} ${way.kind === 'host' ? '' : way.port}`) % 0xffff);
  // The proxy serves a packet that has come back (R3), and must not keep its flow.
  const passable = way.kind === 'node' ? `ip ttl > ${passedTtl}` : '';
  // Each packet passes this rule, so it looks up no route if it can do without.
  const matches = own === 'all' ? destinationsOf(carried) : [`ip daddr ${setOf([...own, ...others])}`];
  return matches.map((match) => `${match} ${passable} ct original zone set ${zone} accept`);
}

/** The kernel would drop a packet that has the node's own address as its source. `dup` lowers the TTL by one. */
const pass = (to: string, ttl: number): readonly string[] =>
  sendingTo(to).map((send) => `ip saddr != ${to} ip ttl > ${ttl} ip ttl set ${ttl + 1} ${send}`);

function passChains(carried: readonly Carried[], lan: Lan): string {
  const rules = (one: Carried): readonly string[] => {
    const { way, own, others } = one;
    if (way.kind === 'container') {
      const previous = one.protocol === 'tcp' ? way.previous : undefined;
      const returning =
        previous === undefined
          ? []
          : pass(previous, returnedTtl).map((action) => `tcp flags & syn == 0 ${action}`); // R6
      return destinationsOf(one).flatMap((match) =>
        denialOf(one.deniedOnLan, match).concat(returning.map((action) => `${match} ${action}`)),
      );
    }
    if (way.kind !== 'node') return [];
    const addresses = [...(own === 'all' || own.includes(lan.address) ? [lan.address] : []), ...others];
    if (addresses.length === 0) return [];
    const match = `ip daddr ${setOf(addresses)}`;
    return [
      ...denialOf(one.deniedOnLan, match),
      ...pass(way.address, passedTtl).map((action) => `${match} ${action}`),
    ];
  };
  return `
${dispatch('pass', carried, rules, { hasErrors: true })}
chain pass_prerouting { type filter hook prerouting priority -150
  ct state established,related accept
  iifname { "${lan.device}", "${macvlan}" } goto pass
}`;
}

/** Two services may have the same address, which then stays with the proxy. */
function namedChains(all: readonly Named[]): string {
  const named = [...groupBy(all, ({ address }) => address).values()].flatMap((same) =>
    same.length === 1 ? same : [],
  );
  const chains = named.map(({ container, ports }, at) => {
    const rules = ports.map(({ port, target }) =>
      target === undefined
        ? `tcp dport ${port} accept`
        : `tcp dport ${port} ${marking(carriedMark, localMark)} dnat to ${container}:${target}`,
    );
    return chainOf(`names_${at}`, [`ip saddr ${container} accept`, ...rules]);
  });
  const targets = named.map(({ address }, at) => `${address} : goto names_${at}`);
  return [...chains, chainOf('names', named.length === 0 ? [] : [`ip daddr vmap ${setOf(targets)}`])].join(
    '\n',
  );
}

const chainOf = (name: string, rules: readonly string[]): string =>
  `chain ${name} {\n  ${rules.join('\n  ')}\n}`;

/** A chain that finds the rules of a packet's port with one lookup, and then tries each range. `hasErrors`: R5. */
function dispatch(
  name: string,
  carried: readonly Carried[],
  rulesFor: (one: Carried) => readonly string[],
  { hasErrors = false } = {},
): string {
  const nameOf = ({ protocol, port, count }: Carried): string => `${name}_${protocol}_${port}_${count}`;
  const groups = groupBy(
    carried.filter((one) => rulesFor(one).length > 0),
    nameOf,
  );
  const ports = [...groups.values()].flatMap((group) => group.slice(0, 1));
  const lookupsOf = (protocol: Carried['protocol'], field: string, guard = ''): readonly string[] => {
    const own = ports.filter((one) => one.protocol === protocol);
    const singles = own.filter(({ count }) => count === 1).map((one) => `${one.port} : jump ${nameOf(one)}`);
    const ranges = own
      .filter(({ count }) => count > 1)
      .map((one) => {
        const exception = one.except.length > 0 ? `${field} != ${setOf(one.except)}` : '';
        return `${guard} ${field} ${one.port}-${one.port + one.count - 1} ${exception} jump ${nameOf(one)}`;
      });
    return singles.length > 0 ? [`${guard} ${field} vmap ${setOf(singles)}`, ...ranges] : ranges;
  };
  // The quoted IP header follows the 8 bytes of ICMP, and has no options.
  const quotes = 'icmp type destination-unreachable @th,136,8';
  const lookups = [
    ...lookupsOf('tcp', 'tcp dport'),
    ...lookupsOf('udp', 'udp dport'),
    ...(hasErrors ? lookupsOf('tcp', '@th,224,16', `${quotes} 6`) : []),
    ...(hasErrors ? lookupsOf('udp', '@th,224,16', `${quotes} 17`) : []),
  ];
  const chains = [...groups].map(([chain, group]) => chainOf(chain, group.flatMap(rulesFor)));
  return [...chains, chainOf(name, lookups)].join('\n');
}
