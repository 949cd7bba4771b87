// `allow`: refuses clients outside a list of address ranges. The leader gives routes with a private host such a list.
//
// A tunnel connects from a private address. So every client that a request names must be in the list, too.

import { ownNetworks } from '../../../model/network/private-hosts.ts';
import { addressMatcher } from '../address-ranges.ts';
import { forwardedClientsOf } from '../forwarded-clients.ts';
import { refuse } from '../pages.ts';
import type { Middleware } from './middleware.ts';

const everyone = ['0.0.0.0/0', '::/0'];

export const allow: Middleware = ({ allow: ranges }, { isInOwnNetworks }) => {
  if (ranges === undefined || everyone.every((range) => ranges.includes(range))) return undefined;
  const isListed = addressMatcher(ranges);
  const isPrivate = ranges.includes(ownNetworks);
  const isRefused = (address: string): boolean =>
    !isListed(address) && !(isPrivate && isInOwnNetworks(address));
  const reason = isPrivate
    ? ' Its host is private, so it serves only private addresses unless it has `allow`.'
    : '';
  return {
    onRequest(exchange, request, next) {
      const { address } = exchange.requester;
      if (isRefused(address))
        return refuse(exchange, { status: 403, text: `${address} may not use this route.${reason}` });
      const named = forwardedClientsOf(exchange).find(isRefused);
      if (named === undefined) return next(exchange, request);
      const text = `The forwarded client (${named}) may not use this route.${reason}`;
      return refuse(exchange, { status: 403, text });
    },
  };
};
