// `allow`: refuses clients outside a list of address ranges.

import { BlockList, isIP } from 'node:net';
import { refuse } from '../pages.ts';
import type { Middleware } from './middleware.ts';

export const allow: Middleware = (spec) => {
  if (spec.allow === undefined) return undefined;
  const allowed = listOf(spec.allow);
  return {
    onRequest(exchange, request, next) {
      const { address } = exchange.client;
      if (isAllowed(allowed, address)) next(exchange, request);
      else refuse(exchange, { status: 403, text: `${address} may not use this route.` });
    },
  };
};

function listOf(ranges: readonly string[]): BlockList {
  const list = new BlockList();
  for (const range of ranges) {
    const [address = '', bits] = range.split('/');
    const version = isIP(address);
    if (version === 0) continue; // an invalid range matches no client
    const family = version === 4 ? 'ipv4' : 'ipv6';
    try {
      if (bits === undefined) list.addAddress(address, family);
      else list.addSubnet(address, Number.parseInt(bits, 10), family);
    } catch {} // nor does a range that only a later version understands
  }
  return list;
}

function isAllowed(list: BlockList, written: string): boolean {
  const address = written.replace(/%.*$/, '');
  const version = isIP(address);
  return version !== 0 && list.check(address, version === 4 ? 'ipv4' : 'ipv6'); // a closed socket has no address
}
