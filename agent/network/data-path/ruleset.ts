// Reads the firewall of the machine, without its counters.

import { parseIptables, splitTables, type Tables } from '../../../src/platform/net/iptables.ts';
import { outputOf } from '../tools.ts';

export interface Ruleset {
  /** As iptables-save writes them. With its legacy backend, nft does not see these. */
  readonly iptables: Tables;
  /** Without orion's own tables, and without the elements of sets. A name includes the family, as in `inet firewalld`. */
  readonly nftables: Tables;
  /** The names of orion's own tables. */
  readonly own: readonly string[];
}

/** A program that is not installed has no rules. Rejects if one fails. */
export async function readRuleset(): Promise<Ruleset> {
  const [saved, listed] = await Promise.all([
    outputOf('iptables-save'),
    outputOf('nft', '--stateless', '--terse', 'list', 'ruleset'),
  ]);
  const tables = Object.entries(splitTables(listed, /^table (.+) \{/m));
  const own = tables.map(([name]) => name).filter((name) => name.includes(' orion'));
  return {
    iptables: parseIptables(saved),
    nftables: Object.fromEntries(tables.filter(([name]) => !own.includes(name))),
    own: own.toSorted(),
  };
}

/** The rules that may block traffic, without most of those that an engine changes with each container. */
export function filtersOf({ iptables, nftables }: Ruleset): string {
  const native = Object.entries(nftables).filter(([name]) => !/ (nat|raw|netavark)$/.test(name));
  return [...(iptables['filter'] ?? []), ...native.flatMap(([, lines]) => lines)]
    .filter((line) => !/NETAVARK|CNI-|docker0|orion[\da-f]{10}/.test(line))
    .join('\n');
}
