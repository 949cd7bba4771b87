// Name constraints of a CA (RFC 5280 §4.2.1.10): SEQUENCE { permitted [0] { subtree … }, excluded [1] { subtree … } }.

import { X509Certificate } from 'node:crypto';
import { BlockList, isIP, isIPv6 } from 'node:net';
import { rememberLast } from '../../lib/remember-last.ts';

/** What a CA may sign for: DNS names with their subdomains, and IP prefixes such as 10.0.0.0/8. */
export interface Permitted {
  readonly names: readonly string[];
  readonly addresses: readonly string[];
}

/** These names with all below them, IP addresses by their prefixes, and nothing else: a type of which there is none is excluded. */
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

/** The prefix that has only `address`. */
export const prefixOf = (address: string): string => `${address}/${isIPv6(address) ? 128 : 32}`;

/** Those of `addresses` for which this CA of a cluster may sign. Clients refuse a certificate that has another one, for all its names. */
export function signableBy(ca: string, addresses: readonly string[]): readonly string[] {
  const subtrees = addressTreesOf(ca);
  if (subtrees.length === 0) return addresses; // It is from before 0.6.0.
  return addresses.filter((address) => {
    const bytes = bytesOf(address);
    const isIn = (tree: Buffer): boolean =>
      tree.length === 2 * bytes.length &&
      bytes.every((byte, at) => (byte & tree.readUInt8(bytes.length + at)) === tree.readUInt8(at));
    return subtrees.some(isIn);
  });
}

/** The id of the extension, and that it is critical. */
const extensionHead = Buffer.from('0603551d1e0101ff', 'hex');

/** The permitted addresses in a certificate of {@link constraintsOf}, each followed by its mask. */
const addressTreesOf = rememberLast((ca: string): readonly Buffer[] => {
  const { raw } = new X509Certificate(ca);
  const at = raw.indexOf(extensionHead);
  if (at < 0) return [];
  let rest: Buffer = raw.subarray(at + extensionHead.length);
  for (let depth = 0; depth < 3; depth += 1) [rest] = split(rest); // OCTET STRING, SEQUENCE, permitted
  const found: Buffer[] = [];
  while (rest.length > 0) {
    const [subtree, next] = split(rest);
    if (subtree[0] === 0x87) found.push(split(subtree)[0]);
    rest = next;
  }
  return found;
});

/** The content of the first value of DER, and what follows that value. */
function split(der: Buffer): readonly [content: Buffer, rest: Buffer] {
  const size = der.readUInt8(1);
  const start = size < 0x80 ? 2 : 2 + (size & 0x7f);
  const end = start + (size < 0x80 ? size : der.readUIntBE(2, size & 0x7f));
  return [der.subarray(start, end), der.subarray(end)];
}

const trees = (tag: number, subtrees: readonly Buffer[]): Buffer => tagged(tag, Buffer.concat(subtrees));

const nameTree = (name: string): Buffer => tagged(0x30, tagged(0x82, Buffer.from(name, 'ascii')));

/** The address, and its mask. */
function addressTree(prefix: string): Buffer {
  const [address = '', bits = ''] = prefix.split('/');
  const bytes = bytesOf(address);
  const mask = bytes.map((_, index) => 0xff & (0xff00 >> Math.min(8, Math.max(0, Number(bits) - index * 8))));
  return tagged(0x30, tagged(0x87, Buffer.concat([bytes, mask])));
}

const bytesOf = (address: string): Buffer =>
  isIPv6(address) ? encodeIpv6(address) : Buffer.from(address.split('.').map(Number));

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
