// `sticky`: keeps a client on one replica, by a cookie, while that replica is ready.

import { readCookie, setCookie } from './cookies.ts';
import type { Middleware } from './middleware.ts';

const cookie = 'orion-replica';

export const sticky: Middleware = (spec) => {
  if (spec.sticky !== true) return undefined;
  return {
    onRequest(exchange, request, next) {
      request.preferred = readCookie(exchange, cookie);
      next(exchange, request);
    },
    onResponse(exchange, { headers, replica }, { route, preferred }) {
      if (preferred !== replica) headers.push(...setCookie(exchange, route.path, cookie, replica));
    },
  };
};
