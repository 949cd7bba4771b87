// CORS for routes with `models`. Their `headers` name the allowed origins, as on other routes. But the gateway responds to preflights
// itself, since they have neither a key nor a model, and it overrides the rules of model servers: llama.cpp allows all origins, and
// Ollama refuses most.

import type { Exchange } from '../exchange.ts';
import { refuse } from '../pages.ts';
import { changeHead, headChangesOf } from '../request-head.ts';
import { isCorsHeader, pairsOf } from './header-values.ts';
import type { Middleware } from './middleware.ts';

const allowOrigin = 'access-control-allow-origin';
const allowHeaders = 'access-control-allow-headers';

const defaults = {
  'access-control-allow-methods': 'GET, POST',
  'access-control-expose-headers': 'Orion-Model, Retry-After, X-Request-Id, X-Should-Retry',
  'access-control-max-age': '600',
};

const withoutOrigin = headChangesOf([['Origin', '']]);

export const modelOrigins: Middleware = ({ models, headers = {} }) => {
  if (models === undefined) return undefined;
  const written = pairsOf(headers).flatMap(([name, value]) =>
    isCorsHeader(name) ? [[name.toLowerCase(), value] as const] : [],
  );
  const configured: Readonly<Record<string, string>> = { ...defaults, ...Object.fromEntries(written) };
  const origins = new Set(configured[allowOrigin]?.toLowerCase().split(/\/?(?:[\s,]+|$)/));

  /** Undefined unless the request is from an allowed origin. */
  const corsHeadersOf = (exchange: Exchange): readonly string[] | undefined => {
    const origin = origins.has('*') ? '*' : exchange.header('origin');
    if (!origin || !origins.has(origin.toLowerCase())) return undefined;
    const all = { ...configured, [allowOrigin]: origin, vary: 'Origin' };
    // To browsers, `*` does not include Authorization.
    const asked =
      (configured[allowHeaders] ?? '*') === '*' && exchange.header('access-control-request-headers');
    return Object.entries(asked ? { ...all, [allowHeaders]: asked } : all)
      .filter(([, value]) => value !== '')
      .flat();
  };

  return {
    onRequest(exchange, request, next) {
      exchange.replyHeaders = corsHeadersOf(exchange);
      const isAllowed = exchange.replyHeaders !== undefined;
      if (exchange.method !== 'OPTIONS' || exchange.header('origin') === undefined) {
        if (isAllowed) changeHead(request, withoutOrigin);
        next(exchange, request);
      } else if (isAllowed) exchange.reply(204, [], '');
      else {
        const text =
          'This origin is not allowed. Add it to `Access-Control-Allow-Origin` in the `headers` of the route.';
        refuse(exchange, { status: 403, text });
      }
    },
    onResponse({ replyHeaders = [] }, response) {
      const { headers: sent } = response;
      response.headers = [
        ...sent.filter((_, at) => !isCorsHeader(sent[at - (at % 2)] ?? '')),
        ...replyHeaders,
      ];
    },
  };
};
