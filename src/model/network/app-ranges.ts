// The IPv4 ranges from which the networks of apps get their subnets.

/**
 * Docker's own suffice for only about 30 networks. Neither engine uses the first two, and the first is within 172.16.0.0/12, in which
 * many apps trust a proxy. There is one in each private range, since a VPN may claim a whole one.
 */
export const appRanges = ['172.16.128.0/17', '10.188.0.0/14', '192.168.192.0/18'];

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
