// Works out which clients the iptables rules of a machine refuse at the published port of a container. Other nodes then refuse the
// same ones (restrictions.ts).
//
// F1. The rules are followed for the first packet of a connection that arrives on the machine's LAN interface, from all sources at once.
// F2. A match that depends on anything else, such as an ipset, a country or a rate, is unknown. If the result may depend on such a rule,
//     it names that rule.

import { groupBy } from '../../lib/group-by.ts';
import { allAddresses, complement, includesAddress, intersection } from './address-spans.ts';
import { type Spans, spansOf, union, without } from './address-spans.ts';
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
  /** F2. */
  readonly unknownRule?: string | undefined;
}

const appContainer = { address: '172.16.131.254', bridge: 'orion0000000000' };

/** Of the rules that are followed, and so of the depth. iptables allows no loop, but the rules come from another machine. */
const stepsMax = 2_000;

/** Undefined if every client passes. `hasPolicy`: the policy of the first chain counts, too. */
export function restrictionOf(
  firewall: Firewall,
  destination: Destination,
  hasPolicy: boolean,
): Restriction | undefined {
  const chains = groupBy(firewall.rules, (rule) => rule.split(' ')[1] ?? '');
  let denied: Spans = [];
  let [unknownDenial, unknownException]: (string | undefined)[] = [];
  let steps = 0;

  /** Returns the sources that leave the chain without a verdict. `via`: the unknown rule that has led there. */
  const follow = (chain: string, sources: Spans, via: string | undefined): Spans => {
    let [left, returned] = [sources, [] as Spans];
    for (const rule of chains.get(chain) ?? []) {
      const { from, isUnknown, action, isGoto } = readRule(rule, firewall, destination);
      const matching = intersection(left, from);
      if (matching.length === 0) continue;
      steps += 1;
      const unknown = via ?? (isUnknown ? rule : undefined);
      const isDenial = action === 'DROP' || action === 'REJECT';
      if (steps > stepsMax) unknownDenial ??= rule;
      else if (chains.has(action)) {
        const back = follow(action, matching, unknown);
        if (unknown !== undefined) continue;
        left = union(without(left, matching), isGoto ? [] : back);
        if (isGoto) returned = union(returned, back);
      } else if (action === 'NFQUEUE' || (isDenial && unknown !== undefined))
        unknownDenial ??= unknown ?? rule;
      else if (!isDenial && action !== 'ACCEPT' && action !== 'RETURN') continue;
      else if (unknown !== undefined) unknownException ??= unknown;
      else {
        left = without(left, matching);
        if (isDenial) denied = union(denied, matching);
        if (action === 'RETURN') returned = union(returned, matching);
      }
    }
    return union(left, returned);
  };

  const undecided = follow(firewall.chain, allAddresses, undefined);
  if (hasPolicy && firewall.dropsOthers === true) denied = union(denied, undecided);
  if (denied.length > 0 && unknownException !== undefined)
    return { denied: [], unknownRule: unknownException };
  if (unknownDenial !== undefined) return { denied, unknownRule: unknownDenial };
  return denied.length > 0 ? { denied } : undefined;
}

interface Reading {
  /** Empty if it cannot match. */
  readonly from: Spans;
  readonly isUnknown: boolean;
  readonly action: string;
  readonly isGoto: boolean;
}

/** `rule` is a line of iptables-save, which writes each option in one way. */
function readRule(rule: string, firewall: Firewall, destination: Destination): Reading {
  const [, matches = '', jump, action = ''] =
    /^-A \S+(.*?)(?: -([jg]) (\S+).*)?$/.exec(rule.replace(/ --comment ("(\\.|[^"\\])*"|\S+)/, '')) ?? [];
  let [from, isUnknown] = [allAddresses, false];
  for (const [, not, option = '', value = ''] of matches.matchAll(/ (! )?(-\S+)((?: [^-! ]\S*)*)/g)) {
    const word = value.trim();
    if (option === '-m') continue;
    if ((option === '-s' || option === '--src-range') && isPlain(word)) {
      from = intersection(from, not === undefined ? spansOf(word) : complement(spansOf(word)));
      continue;
    }
    const isMatch = matchOf(option, word, firewall, destination);
    if (isMatch === undefined) isUnknown = true;
    else if (isMatch === (not !== undefined)) from = [];
  }
  return { from, isUnknown, action, isGoto: jump === 'g' };
}

/** iptables also takes a mask that is no prefix. */
const isPlain = (addresses: string): boolean => /^[\d.]+(\/\d+|-[\d.]+)?$/.test(addresses);

/** Undefined if that is unknown (F2). In the chain INPUT, a packet is not translated: a program of the engine serves the port. */
function matchOf(
  option: string,
  value: string,
  { chain, device, address }: Firewall,
  { protocol, port, target, count = 1, container = appContainer }: Destination,
): boolean | undefined {
  const isForwarded = chain !== 'INPUT';
  const isAmong = (range: string): boolean | undefined =>
    isPlain(value) ? includesAddress(spansOf(value), range) : undefined;
  switch (option) {
    case '-p':
      return value === protocol || value === 'all';
    case '-i':
      return isDevice(value, device);
    case '-o':
      return isDevice(value, container.bridge);
    case '-d':
      return isAmong(isForwarded ? container.address : address);
    case '--ctorigdst':
      return isAmong(address);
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
