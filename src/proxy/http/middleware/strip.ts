// `strip`: removes the route's path from the front of the request's path.

import { stripped } from '../paths.ts';
import type { Middleware } from './middleware.ts';

export const strip: Middleware = (spec) => {
  if (spec.strip !== true) return undefined;
  return {
    onRequest(exchange, request, next) {
      request.target = stripped(request.path, request.route.path);
      next(exchange, request);
    },
  };
};
