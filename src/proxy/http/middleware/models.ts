// `models`: passes requests to the model gateway (src/proxy/llm/).

import type { Offer } from '../../llm/gateway.ts';
import type { Middleware } from './middleware.ts';

export const models: Middleware = (spec, { gateway }) => {
  if (spec.models === undefined || gateway === undefined) return undefined;
  const offer: Offer = { names: spec.models, access: spec.public === true ? 'public' : 'key' };
  return { onRequest: (exchange, request) => void gateway.handle(exchange, request, offer) };
};
