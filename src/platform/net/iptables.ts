// Reads the output of iptables-save.

import { virtualInterface } from '../../lib/address.ts';
import { hash128 } from '../../lib/hash.ts';
import { containsRange } from '../../model/network/app-ranges.ts';
import { type Firewall, portFactLimits } from '../../model/network/port-facts-schema.ts';
import { defaultRoutes, ownInterfaces } from './interfaces.ts';

/** The lines of each table, by its name. */
export type Tables = Readonly<Record<string, readonly string[]>>;

/** Without its counters. */
export const parseIptables = (saved: string): Tables =>
  splitTables(saved.replaceAll(/^(#.*|COMMIT)$| \[\d+:\d+\]$/gm, ''), /^\*(.+)/m);

const linesOf = (body = ''): readonly string[] => body.split('\n').filter((line) => line !== '');

export function splitTables(text: string, heading: RegExp): Tables {
  const [, ...parts] = text.split(heading);
  return Object.fromEntries(
    parts.flatMap((name, at) => (at % 2 === 0 ? [[name, linesOf(parts[at + 1])]] : [])),
  );
}

/** The chain with the user's rules for the ports that an engine translates. */
export const forwardChainOf = ({ filter = [] }: Tables): Firewall['chain'] =>
  filter.includes('-A FORWARD -j DOCKER-USER') ? 'DOCKER-USER' : 'FORWARD';

/** Where the clients of this machine arrive. The last link is that of the default route. */
export function ownLinks(): Firewall['links'] {
  const { device: usual } = defaultRoutes()[0] ?? {};
  const links = Object.entries(ownInterfaces()).flatMap(([label, entries = []]) => {
    const device = label.replace(/:.*/, '');
    if (device !== usual && virtualInterface.test(device)) return [];
    return entries
      .filter(({ family, internal }) => family === 'IPv4' && !internal)
      .map(({ address, cidr }) => {
        const isOfTailscale = cidr === `${address}/32` && containsRange(tailscaleRange, address);
        return { device, address, clients: isOfTailscale ? tailscaleRange : (cidr ?? `${address}/32`) };
      });
  });
  const last = links.find(({ device }) => device === usual) ?? links[0] ?? { device: '', address: '0.0.0.0' };
  return [...links.slice(0, portFactLimits.linksMax - 1), { ...last, clients: '0.0.0.0/0' }];
}

/** Its interface has one address, and its routes are in a table of their own. */
const tailscaleRange = '100.64.0.0/10';

/** The rules of Podman, Tailscale and orion refuse no client of a LAN. */
const harmless = /NETAVARK|CNI-|\bts-(input|forward)\b|--comment orion /;

export const isDenial = (rule: string): boolean => / -j (DROP|REJECT|NFQUEUE)\b/.test(rule);

/** `chain`, and those to which it leads. Undefined if they refuse nothing. */
export function firewallOf(
  { filter = [] }: Tables,
  chain: Firewall['chain'],
  links: Firewall['links'],
): Firewall | undefined {
  const chains = new Set<string>([chain]);
  const all: string[] = [];
  for (const name of chains)
    for (const rule of filter.filter((line) => line.startsWith(`-A ${name} `) && !harmless.test(line))) {
      all.push(rule.replace(/ -m comment --comment ("(\\.|[^"\\])*"|\S+)/, ''));
      chains.add(/ -[jg] (\S+)$/.exec(rule)?.[1] ?? chain);
    }
  const dropsOthers = filter.includes(`:${chain} DROP`);
  if (!dropsOthers && !all.some(isDenial)) return undefined;
  const fits =
    all.length <= portFactLimits.rulesMax && all.every((one) => one.length <= portFactLimits.ruleChars);
  const rules = fits ? all : [`-A ${chain} --too-many-rules ${hash128(all.join())} -j DROP`];
  return { chain, rules, ...(dropsOthers && { dropsOthers }), links };
}
