// Reads the output of iptables-save.

import { hash128 } from '../../lib/hash.ts';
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

/** Where the clients of a machine arrive. */
export type Entrance = Pick<Firewall, 'device' | 'address'>;

export function defaultEntrance(): Entrance {
  const { device = '' } = defaultRoutes()[0] ?? {};
  const { address = '0.0.0.0' } = ownInterfaces()[device]?.find(({ family }) => family === 'IPv4') ?? {};
  return { device, address };
}

/** The rules of Podman, Tailscale and orion refuse no client of a LAN. */
const harmless = /NETAVARK|CNI-|\bts-(input|forward)\b|--comment orion /;

/** `chain`, and those to which it leads. Undefined if they refuse nothing. */
export function firewallOf(
  { filter = [] }: Tables,
  chain: Firewall['chain'],
  { device, address }: Entrance,
): Firewall | undefined {
  const chains = new Set<string>([chain]);
  const all: string[] = [];
  for (const name of chains)
    for (const rule of filter.filter((line) => line.startsWith(`-A ${name} `) && !harmless.test(line))) {
      all.push(rule.replace(/ -m comment --comment ("(\\.|[^"\\])*"|\S+)/, ''));
      chains.add(/ -[jg] (\S+)$/.exec(rule)?.[1] ?? chain);
    }
  const dropsOthers = filter.includes(`:${chain} DROP`);
  if (!dropsOthers && !all.some((rule) => / -j (DROP|REJECT|NFQUEUE)\b/.test(rule))) return undefined;
  const fits =
    all.length <= portFactLimits.rulesMax && all.every((one) => one.length <= portFactLimits.ruleChars);
  const rules = fits ? all : [`-A ${chain} --too-many-rules ${hash128(all.join())} -j DROP`];
  return { chain, rules, ...(dropsOthers && { dropsOthers }), device, address };
}
