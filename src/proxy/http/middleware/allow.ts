// `allow`: refuses clients outside a list of address ranges. Under strict isolation, the leader gives private routes such a list.

import { ownNetworks } from '../../../model/network/private-hosts.ts';
import { addressMatcher } from '../address-ranges.ts';
import { refuse } from '../pages.ts';
import type { Middleware } from './middleware.ts';

export const allow: Middleware = (spec, { isInOwnNetworks }) => {
  if (spec.allow === undefined) return undefined;
  const isListed = addressMatcher(spec.allow);
  const isPrivate = spec.allow.includes(ownNetworks);
  const reason = isPrivate
    ? ' Its host is private, so it serves only private addresses unless it has `allow`.'
    : '';
  return {
    onRequest(exchange, request, next) {
      const { address } = exchange.requester;
      if (isListed(address) || (isPrivate && isInOwnNetworks(address))) next(exchange, request);
      else refuse(exchange, { status: 403, text: `${address} may not use this route.${reason}` });
    },
  };
};
