// `canary`: sends a share of the clients to another service. A cookie gives each client a number from 0 to 99, so a client
// that reached the canary stays there when the percentage rises.

import { randomInt } from 'node:crypto';
import { readCookie, setCookie } from './cookies.ts';
import type { Middleware } from './middleware.ts';

const cookie = 'orion-canary';

export const canary: Middleware = (spec) => {
  if (spec.canary === undefined) return undefined;
  const { service, percent } = spec.canary;
  return {
    onRequest(exchange, request, next) {
      let share = readCookie(exchange, cookie) ?? '';
      if (!/^\d\d?$/.test(share)) {
        share = String(randomInt(100));
        request.cookies = setCookie(exchange, request.route.path, cookie, share);
      }
      if (Number(share) < percent) request.service = service;
      next(exchange, request);
    },
    onResponse(_exchange, { headers }, { cookies }) {
      if (cookies !== undefined) headers.push(...cookies);
    },
  };
};
