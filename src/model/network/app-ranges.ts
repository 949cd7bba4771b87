// The IPv4 ranges from which the networks of apps get their subnets.

/**
 * Docker's own suffice for only about 30 networks. Neither engine uses the first two, and the first is within 172.16.0.0/12, in which
 * many apps trust a proxy. There is one in each private range, since a VPN may claim a whole one.
 */
const appRanges = ['172.16.128.0/17', '10.188.0.0/14', '192.168.192.0/18'];

/** A subnet cannot grow with its app. This size has about as many addresses as a bridge has ports. */
const subnetBits = 22;

/** The subnets of each range. */
export const appSubnets = (): readonly (readonly string[])[] =>
  appRanges
    .map(parseRange)
    .map(({ first, bits }) =>
      Array.from(
        { length: 2 ** (subnetBits - bits) },
        (_, at) => `${addressText(first + at * 2 ** (32 - subnetBits))}/${subnetBits}`,
      ),
    );

export const gatewayIn = (subnet: string): string => addressText(parseRange(subnet).first + 1);

export const isPrivateSubnet = (subnet: string): boolean =>
  ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16'].some((range) => containsRange(range, subnet));

/** A node sends all traffic for a subnet to its app. So only an admin may name one outside the ranges that engines and orion use anyway. */
export const isContainerSubnet = (subnet: string): boolean =>
  ['172.16.0.0/12', ...appRanges].some((range) => containsRange(range, subnet));

export const overlaps = (a: string, b: string): boolean => containsRange(a, b) || containsRange(b, a);

/** Whether a container or the gateway can have `address`. */
export function isHostIn(subnet: string, address: string): boolean {
  const { first, bits } = parseRange(subnet);
  const offset = parseRange(address).first - first;
  return offset > 0 && offset < 2 ** (32 - bits) - 1;
}

export const addressText = (number: number): string =>
  [24, 16, 8, 0].map((shift) => (number >>> shift) & 0xff).join('.');

/** Each is an IPv4 address, with or without the length of a prefix. False for IPv6. */
export function containsRange(outer: string, inner: string): boolean {
  const [a, b] = [parseRange(outer), parseRange(inner)];
  const size = 2 ** (32 - a.bits);
  return a.bits <= b.bits && Math.floor(a.first / size) === Math.floor(b.first / size);
}

export function parseRange(range: string): { readonly first: number; readonly bits: number } {
  const [address = '', bits = 32] = range.split('/');
  return { first: address.split('.').reduce((sum, byte) => sum * 256 + Number(byte), 0), bits: Number(bits) };
}
