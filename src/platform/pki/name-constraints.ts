// Name constraints of a CA (RFC 5280 §4.2.1.10): SEQUENCE { permitted [0] { subtree … }, excluded [1] { subtree … } }.

import { BlockList, isIP, isIPv6 } from 'node:net';
import type { Permitted } from './issuing.ts';

/** These names with all below them; IP addresses by their prefixes. A type of which there is none is not constrained. */
export const constraintsTo = (names: readonly string[], addresses: readonly string[]): Buffer =>
  tagged(0x30, trees(0xa0, [...names.map(nameTree), ...addresses.map(addressTree)]));

/** The same, and nothing else: a type of which there is none is excluded. */
export function constraintsOf({ names, addresses }: Permitted): Buffer {
  const permitted = trees(0xa0, [...names.map(nameTree), ...addresses.map(addressTree)]);
  const excluded = [
    ...(names.length === 0 ? [nameTree('')] : []),
    ...(addresses.length === 0 ? ['0.0.0.0/0', '::/0'].map(addressTree) : []),
  ];
  return tagged(0x30, Buffer.concat([permitted, ...(excluded.length === 0 ? [] : [trees(0xa1, excluded)])]));
}

/** Whether a CA may sign for this host. */
export function permits({ names, addresses }: Permitted, host: string): boolean {
  if (isIP(host) === 0) return names.some((name) => host === name || host.endsWith(`.${name}`));
  const list = new BlockList();
  for (const address of addresses) {
    const [prefix = '', bits] = address.split('/');
    list.addSubnet(prefix, Number(bits), isIPv6(prefix) ? 'ipv6' : 'ipv4');
  }
  return list.check(host, isIPv6(host) ? 'ipv6' : 'ipv4');
}

const trees = (tag: number, subtrees: readonly Buffer[]): Buffer => tagged(tag, Buffer.concat(subtrees));

const nameTree = (name: string): Buffer => tagged(0x30, tagged(0x82, Buffer.from(name, 'ascii')));

/** The address, and its mask. */
function addressTree(prefix: string): Buffer {
  const [address = '', bits = ''] = prefix.split('/');
  const bytes = isIPv6(address) ? encodeIpv6(address) : Buffer.from(address.split('.').map(Number));
  const mask = bytes.map((_, index) => 0xff & (0xff00 >> Math.min(8, Math.max(0, Number(bits) - index * 8))));
  return tagged(0x30, tagged(0x87, Buffer.concat([bytes, mask])));
}

function encodeIpv6(address: string): Buffer {
  const [head = [], tail = []] = address
    .split('::')
    .map((part) => part.split(':').filter((one) => one !== ''));
  const zeros = Array.from({ length: 8 - head.length - tail.length }, () => '0');
  const groups = [...head, ...zeros, ...tail].map((group) => Number.parseInt(group, 16));
  return Buffer.from(groups.flatMap((group) => [group >> 8, group & 0xff]));
}

/** A value of DER with fewer than 65,536 bytes. */
function tagged(tag: number, content: Buffer): Buffer {
  const { length } = content;
  const size =
    length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.from([tag, ...size]), content]);
}
