// Fits the ports that the kernel carries into the firewall of the machine, as Docker fits its own.
//
// H1. One rule of iptables accepts what orion has translated. With Docker, it is the first after DOCKER-USER. Otherwise it is the last
//     of FORWARD, so it overrides only the policy. firewalld accepts translated connections by itself.
// H2. A Docker with `"iptables": false` serves its ports by a program, behind the chain INPUT. So orion leaves them to its proxy.

import type { Firewall, Firewalls } from '../../../src/model/network/port-facts-schema.ts';
import { firewallOf, forwardChainOf, ownLinks, type Tables } from '../../../src/platform/net/iptables.ts';
import { readRuleset, type Ruleset } from '../data-path/ruleset.ts';
import { configure } from '../tools.ts';
import { carriedMark } from './marks.ts';

const acceptance = `-m connmark --mark ${carriedMark}/${carriedMark} -m comment --comment orion -j ACCEPT`;

/** The chain after DOCKER-USER: the first from Docker 28 on, and the second before. */
const dockerChains = ['DOCKER-FORWARD', 'DOCKER-ISOLATION-STAGE-1'];

const hasChain = ({ filter = [] }: Tables, chain: string): boolean =>
  filter.some((line) => line.startsWith(`:${chain} `));

/** H2: false for such a Docker, and after a flush. */
export const hasDockerRules = ({ iptables, nftables }: Ruleset): boolean =>
  hasChain(iptables, 'DOCKER') || 'ip docker-bridges' in nftables;

/** H1: the lines for iptables-restore that put the rule in its place, or remove it. Empty if nothing is to do. */
export function acceptanceChanges(iptables: Tables, isWanted: boolean): readonly string[] {
  const { filter = [] } = iptables;
  const present = filter.filter((line) => line.endsWith(acceptance));
  const removals = present.map((line) => line.replace(/^-A/, '-D'));
  if (!isWanted || filter.length === 0) return removals;
  const docker = dockerChains.find((chain) => filter.includes(`-A FORWARD -j ${chain}`));
  const rules = filter.filter((line) => line.startsWith(`-A ${docker ?? 'FORWARD'} `));
  if (present.length === 1 && rules.at(docker === undefined ? -1 : 0) === present[0]) return [];
  return [...removals, docker === undefined ? `-A FORWARD ${acceptance}` : `-I ${docker} 1 ${acceptance}`];
}

export async function placeAcceptance(iptables: Tables, isWanted: boolean): Promise<void> {
  const changes = acceptanceChanges(iptables, isWanted);
  if (changes.length === 0) return;
  const input = `*filter\n${changes.join('\n')}\nCOMMIT\n`;
  await configure('iptables-restore', ['--noflush', '--wait'], { input });
}

/** The tables that iptables does not show. */
const nativeTables = ({ nftables }: Ruleset): readonly (readonly [name: string, text: string])[] =>
  Object.entries(nftables)
    .filter(
      ([name]) =>
        !/^ip6? (filter|nat|raw|mangle)$/.test(name) || !/chain [A-Z]+ /.test(String(nftables[name])),
    )
    .map(([name, lines]) => [name, lines.join('\n')]);

/** Whether packets from one bridge of containers to another may be dropped despite H1, as Podman does from version 4.6 on. */
export const separatesBridges = (ruleset: Ruleset): boolean =>
  (ruleset.iptables['filter'] ?? []).some((line) => line.startsWith('-A NETAVARK_ISOLATION_1 -i ')) ||
  nativeTables(ruleset).some(
    ([name, text]) =>
      name === 'ip docker-bridges' ||
      /hook forward .*policy drop|iifname .* jump NETAVARK-ISOLATION/.test(text),
  );

/** Those of engines and hypervisors filter only their own bridges. */
const ofBridges = / (netavark|docker-bridges|libvirt\w*|lx[cd]|incus)$/;

/** The names of the user's own tables that may refuse a packet at `hook`. firewalld passes what is translated. */
const filteringTables = (ruleset: Ruleset, hook: 'input' | 'forward'): readonly string[] =>
  nativeTables(ruleset)
    .filter(
      ([name]) =>
        /^(ip|inet) /.test(name) && !ofBridges.test(name) && (hook === 'input' || name !== 'inet firewalld'),
    )
    .filter(([, text]) => {
      const chains = text.split(/^[ \t]*chain /m);
      const hooked = chains.filter((chain) => chain.includes(`hook ${hook} `));
      const called = hooked.some((chain) => /\b(jump|goto)\b/.test(chain))
        ? chains.filter((chain) => !chain.includes(' hook '))
        : [];
      return [...hooked, ...called].some((chain) => /\b(drop|reject)\b/.test(chain));
    })
    .map(([name]) => name);

/** One unknown rule stands for each table that iptables does not show. */
function firewallAt(
  ruleset: Ruleset,
  chain: Firewall['chain'],
  links: Firewall['links'],
): Firewall | undefined {
  const tables = filteringTables(ruleset, chain === 'INPUT' ? 'input' : 'forward');
  const unknown = tables.map((name) => `-A ${chain} --nftables-table ${name} -j DROP`);
  return firewallOf({ filter: [...unknown, ...(ruleset.iptables['filter'] ?? [])] }, chain, links);
}

/** The rules for the ports of the machine's programs. */
export const inputFirewallOf = (ruleset: Ruleset, links: Firewall['links']): Firewall | undefined =>
  firewallAt(ruleset, 'INPUT', links);

/** The rules for the ports that an engine translates. */
export const forwardFirewallOf = (ruleset: Ruleset, links: Firewall['links']): Firewall | undefined =>
  firewallAt(ruleset, forwardChainOf(ruleset.iptables), links);

/** A problem for each table of the user that drops forwarded packets by default, and does not know orion's. No rule of orion can override it. */
export const blockingTablesOf = (ruleset: Ruleset): readonly string[] =>
  nativeTables(ruleset)
    .filter(
      ([name, text]) =>
        /^(ip|inet) /.test(name) &&
        /hook forward .*policy drop/.test(text) &&
        !/dnat|oifname .*orion/.test(text),
    )
    .map(
      ([name]) =>
        `The nftables table ${name} keeps clients from the ports of containers: add \`ct status dnat accept\` to its forward chain.`,
    );

/** For the plan of an adoption. Rejects if the rules cannot be read. */
export async function readFirewalls(): Promise<Firewalls> {
  const [ruleset, links] = [await readRuleset(), ownLinks()];
  return { forward: forwardFirewallOf(ruleset, links), input: inputFirewallOf(ruleset, links) };
}
