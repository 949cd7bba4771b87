// `maintenance`: responds to every request with 503.

import { refuse } from '../pages.ts';
import type { Middleware } from './middleware.ts';

export const maintenance: Middleware = (spec) => {
  if (spec.maintenance !== true) return undefined;
  const refusal = {
    status: 503,
    text: 'This service is down for maintenance.',
    headers: ['Retry-After', '60'],
    errorPage: spec.errorPage,
  };
  return { onRequest: (exchange) => refuse(exchange, refusal) };
};
