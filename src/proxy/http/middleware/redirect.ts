// `redirect`: sends clients to another URL. A URL without a path keeps the request's path and query.

import { sendRedirect } from '../pages.ts';
import type { Middleware } from './middleware.ts';

export const redirect: Middleware = ({ redirect: url }) => {
  if (url === undefined) return undefined;
  const keepsPath = /^\w+:\/\/[^/?#]+$/.test(url);
  return { onRequest: (exchange) => sendRedirect(exchange, keepsPath ? url + exchange.target : url) };
};
