// The traffic that a machine needs to receive, and the rules of a firewall in a form that shows whether they admit it.

import { BlockList, isIP, isIPv6 } from 'node:net';

export interface Port {
  readonly protocol: 'tcp' | 'udp';
  readonly port: number;
}

export type Need =
  /** From other machines. `to`: an address other than the machine's own. `sources`: if fewer need it than those of the link. */
  | ({ readonly kind: 'port'; readonly to?: string; readonly sources?: Link['sources'] } & Port)
  /** From containers to the addresses of `NAME.orion`. */
  | { readonly kind: 'names' }
  /** From the containers on `bridges` to Podman's DNS server, or through the machine. A final `+` matches the rest of a name. */
  | { readonly kind: 'dns' | 'forward'; readonly bridges: string };

/** How other machines reach this one. */
export interface Link {
  readonly address: string | undefined;
  readonly device: string | undefined;
  /** At least one. Undefined stands for any address. */
  readonly sources: readonly (string | undefined)[];
}

/** A program and its arguments. */
export type CommandLine = readonly [string, ...string[]];

/** Returns the commands that admit `need`; none if the firewall does already. */
export type Admit = (need: Need) => readonly CommandLine[];

/** An absent field matches everything. */
export interface Rule {
  readonly accepts: boolean;
  readonly protocol?: string | undefined;
  /** Such as `80,6000:7000` or `6000-7000`. */
  readonly ports?: string | undefined;
  readonly from?: string | undefined;
  readonly to?: string | undefined;
  readonly device?: string | undefined;
}

/** An absent field may have any value, so no rule that restricts it matches. */
export type Traffic = Partial<Port> & Pick<Rule, 'from' | 'to' | 'device'>;

export function trafficOf(need: Extract<Need, Port>, link: Link): readonly Traffic[] {
  const { protocol, port, to = link.address, sources = link.sources } = need;
  return sources.map((from) => ({ protocol, port, to, from, device: link.device }));
}

export const decidingRule = (rules: readonly Rule[], traffic: Traffic): Rule | undefined =>
  rules.find(
    ({ protocol, ports, from, to, device }) =>
      (protocol === undefined || protocol === traffic.protocol) &&
      (ports === undefined || hasPort(ports, traffic.port)) &&
      (from === undefined || hasAddresses(from, traffic.from)) &&
      (to === undefined || hasAddresses(to, traffic.to)) &&
      (device === undefined || hasDevice(device, traffic.device)),
  );

const hasPort = (list: string, port = Number.NaN): boolean =>
  list.split(',').some((range) => {
    const [first, last = first] = range.split(/[:-]/);
    return Number(first) <= port && port <= Number(last);
  });

export const hasDevice = (pattern: string, device = ''): boolean =>
  pattern.endsWith('+') ? device.startsWith(pattern.slice(0, -1)) : device === pattern;

/** Each is an address or a subnet. False for anything else, such as an ipset. */
export function hasAddresses(outer: string, inner = ''): boolean {
  const [range, part] = [parseSubnet(outer), parseSubnet(inner)];
  if (range === undefined || part?.family !== range.family || part.bits < range.bits) return false;
  const list = new BlockList();
  list.addSubnet(range.address, range.bits, range.family);
  return list.check(part.address, part.family);
}

function parseSubnet(text: string): { address: string; bits: number; family: 'ipv4' | 'ipv6' } | undefined {
  const [, address = '', bits] = /^([^/]+)(?:\/(\d+))?$/.exec(text) ?? [];
  if (isIP(address) === 0) return undefined;
  return isIPv6(address)
    ? { address, bits: Number(bits ?? 128), family: 'ipv6' }
    : { address, bits: Number(bits ?? 32), family: 'ipv4' };
}
