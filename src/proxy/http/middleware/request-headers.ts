// `requestHeaders`: sets and removes headers of the request.

import { namesOf, pairsOf } from './header-values.ts';
import type { Middleware } from './middleware.ts';

export const requestHeaders: Middleware = (spec) => {
  if (spec.requestHeaders === undefined) return undefined;
  const changes = {
    added: pairsOf(spec.requestHeaders)
      .map(([name, value]) => `${name}: ${value}\r\n`)
      .join(''),
    removed: namesOf(spec.requestHeaders),
  };
  return {
    onRequest(exchange, request, next) {
      request.headChanges = changes;
      next(exchange, request);
    },
  };
};
