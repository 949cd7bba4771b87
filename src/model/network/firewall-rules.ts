// Works out which clients the iptables rules of a machine refuse at the published port of a container. Other nodes then refuse the
// same ones (restrictions.ts).
//
// F1. The rules are followed for the first packet of a connection, from all sources at once. A client arrives on the interface of its
//     network, or else on that of the default route, and calls the machine's address there.
// F2. A match that depends on anything else, such as an ipset, a country or a rate, is unknown. A denial that depends on one is
//     returned as the rules that make it up.
// F3. A stranger is a client that is in no set or country of a rule, and within every rate. A list of bans lets it pass, and a list of
//     admitted clients does not.

import { groupBy } from '../../lib/group-by.ts';
import {
  allAddresses,
  complement,
  includesAddress,
  intersection,
  type Spans,
  spansOf,
  union,
  without,
} from './address-spans.ts';
import type { Firewall } from './port-facts-schema.ts';

/** A published port, or a range of them, and the container that it leads to. */
export interface Destination {
  readonly protocol: 'tcp' | 'udp';
  /** On the machine. */
  readonly port: number;
  /** In the container. */
  readonly target: number;
  readonly count?: number | undefined;
  /** Default: one of an app of orion. */
  readonly container?: { readonly address: string; readonly bridge: string } | undefined;
}

export interface Restriction {
  /** The clients that are certainly refused. */
  readonly denied: Spans;
  /** The rules that may refuse further ones (F2). */
  readonly unknownRules: readonly string[];
  /** The clients that are refused if they are strangers (F3). They include `denied`. */
  readonly deniedAsStrangers: Spans;
}

const appContainer = { address: '172.16.131.254', bridge: 'orion0000000000' };

/** Of the jumps that are followed. iptables allows no loop, but the rules come from another machine. */
const stepsMax = 512;

/** Undefined if every client passes. `hasPolicy`: the policy of the first chain counts, too. */
export function restrictionOf(
  firewall: Firewall,
  destination: Destination,
  hasPolicy: boolean,
): Restriction | undefined {
  const { denied, unknownRules } = refusalsOf(firewall, destination, { hasPolicy, isStranger: false });
  if (unknownRules.length === 0)
    return denied.length === 0 ? undefined : { denied, unknownRules, deniedAsStrangers: denied };
  const ofStrangers = refusalsOf(firewall, destination, { hasPolicy, isStranger: true });
  return { denied, unknownRules, deniedAsStrangers: ofStrangers.denied };
}

function refusalsOf(
  firewall: Firewall,
  destination: Destination,
  { hasPolicy, isStranger }: { readonly hasPolicy: boolean; readonly isStranger: boolean },
): Pick<Restriction, 'denied' | 'unknownRules'> {
  const chains = groupBy(firewall.rules, (rule) => rule.split(' ')[1] ?? '');
  let denied: Spans = [];
  const unknownRules = new Set<string>();
  /** The unknown rules so far that may have let a client pass. */
  const exceptions = new Set<string>();
  let steps = 0;

  /** Returns the sources that leave the chain without a verdict. `via`: the unknown rules that have led there. */
  const follow = (chain: string, sources: Spans, via: readonly string[]): Spans => {
    let [left, returned] = [sources, [] as Spans];
    for (const rule of chains.get(chain) ?? []) {
      const { from, isUnknown, matchesStranger, action, isGoto } = readRule(rule, firewall, destination);
      const matching = intersection(left, from);
      if (matching.length === 0 || (isStranger && !matchesStranger)) continue;
      const doubts = (isUnknown && !isStranger) || action === 'NFQUEUE' ? [...via, rule] : via;
      let back: Spans = [];
      if (chains.has(action)) {
        steps += 1;
        if (steps > stepsMax) unknownRules.add(rule);
        else back = follow(action, matching, doubts);
      } else if (['DROP', 'REJECT', 'NFQUEUE'].includes(action)) {
        if (doubts.length + exceptions.size === 0) denied = union(denied, matching);
        else for (const one of [...exceptions, ...doubts, rule]) unknownRules.add(one);
      } else if (action === 'ACCEPT' || action === 'RETURN') {
        for (const one of doubts) exceptions.add(one);
        if (action === 'RETURN') back = matching;
      } else continue;
      if (doubts.length > 0) continue;
      const leavesChain = isGoto || action === 'RETURN';
      left = union(without(left, matching), leavesChain ? [] : back);
      if (leavesChain) returned = union(returned, back);
    }
    return union(left, returned);
  };

  const undecided = follow(firewall.chain, allAddresses, []);
  if (hasPolicy && firewall.dropsOthers === true && undecided.length > 0) {
    if (exceptions.size === 0) denied = union(denied, undecided);
    else for (const one of [...exceptions, `-A ${firewall.chain} -j DROP`]) unknownRules.add(one);
  }
  return { denied, unknownRules: [...unknownRules] };
}

interface Reading {
  /** Empty if it cannot match. */
  readonly from: Spans;
  readonly isUnknown: boolean;
  /** Whether its unknown matches hold for a stranger (F3). */
  readonly matchesStranger: boolean;
  readonly action: string;
  readonly isGoto: boolean;
}

/** The unknown options that hold for a stranger. */
const withinRate = /^--(?:limit|\w+-upto|set)$/;

/** `rule` is a line of iptables-save, which writes each option in one way. */
function readRule(rule: string, firewall: Firewall, destination: Destination): Reading {
  const [, matches = '', jump, action = ''] =
    /^-A \S+(.*?)(?: -([jg]) (\S+).*)?$/.exec(rule.replace(/ --comment ("(\\.|[^"\\])*"|\S+)/, '')) ?? [];
  let [from, isUnknown, matchesStranger] = [allAddresses, false, true];
  // The first unknown option of a module is its test. The further ones are parameters of that.
  let isTest = true;
  for (const [, not, option = '', value = ''] of matches.matchAll(/ (! )?(-\S+)((?: [^-! ]\S*)*)/g)) {
    if (option === '-m') {
      isTest = true;
      continue;
    }
    const match = matchOf(option, value.trim(), firewall, destination);
    const sources = typeof match === 'boolean' ? (match ? allAddresses : []) : match;
    if (sources === undefined) {
      if (isTest) matchesStranger &&= withinRate.test(option) === (not === undefined);
      [isUnknown, isTest] = [true, false];
    } else from = intersection(from, not === undefined ? sources : complement(sources));
  }
  return { from, isUnknown, matchesStranger, action, isGoto: jump === 'g' };
}

/** iptables also takes a mask that is no prefix. */
const isPlain = (addresses: string): boolean => /^[\d.]+(\/\d+|-[\d.]+)?$/.test(addresses);

/** F1: the clients that arrive on the links that pass `test`. */
function clientsOn(links: Firewall['links'], test: (link: Firewall['links'][number]) => boolean): Spans {
  const all = links.map(({ clients }) => spansOf(clients));
  return union(
    ...links.map((link, at) => (test(link) ? without(all[at] ?? [], union(...all.slice(0, at))) : [])),
  );
}

/**
 * The sources that match, or whether all do. Undefined if that is unknown (F2). In the chain INPUT, a packet is not translated: a
 * program serves the port.
 */
function matchOf(
  option: string,
  value: string,
  { chain, links }: Firewall,
  { protocol, port, target, count = 1, container = appContainer }: Destination,
): Spans | boolean | undefined {
  const isForwarded = chain !== 'INPUT';
  const range = isPlain(value) ? spansOf(value) : undefined;
  const callers = (): Spans | undefined =>
    range && clientsOn(links, ({ address }) => includesAddress(range, address));
  switch (option) {
    case '-s':
    case '--src-range':
      return range;
    case '-p':
      return value === protocol || value === 'all';
    case '-i':
      return clientsOn(links, ({ device }) => isDevice(value, device));
    case '-o':
      return isDevice(value, container.bridge);
    case '-d':
      return isForwarded ? range && includesAddress(range, container.address) : callers();
    case '--ctorigdst':
      return callers();
    case '--dport':
    case '--dports':
      return hasPorts(value, isForwarded ? target : port, count);
    case '--ctorigdstport':
      return hasPorts(value, port, count);
    case '--ctstate':
    case '--state':
      return value.split(',').some((state) => state === 'NEW' || (state === 'DNAT' && isForwarded));
    case '--ctdir':
      return value === 'ORIGINAL';
    case '--dst-type':
      return value === (isForwarded ? 'UNICAST' : 'LOCAL');
    case '--tcp-flags':
      return value.endsWith(' SYN');
    case '--sport':
    case '--sports':
      // Clients choose a high one. Rules for a low one admit the responses of servers.
      return hasPorts(value, 32_768, 32_768);
    default:
      return undefined;
  }
}

const isDevice = (pattern: string, device: string): boolean =>
  pattern.endsWith('+') ? device.startsWith(pattern.slice(0, -1)) : device === pattern;

/** `list`: such as `80,6000:7000`. Undefined if it has only some of the ports. */
function hasPorts(list: string, first: number, count: number): boolean | undefined {
  const listed = union(
    ...list.split(',').map((range): Spans => {
      const [from, to = from] = range.split(':');
      return [[Number(from), Number(to)]];
    }),
  );
  const ports: Spans = [[first, first + count - 1]];
  if (intersection(ports, listed).length === 0) return false;
  return without(ports, listed).length === 0 ? true : undefined;
}
