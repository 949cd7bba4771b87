// `headers`: sets and removes headers of the replica's response.

import { isCorsHeader, pairsOf } from './header-values.ts';
import type { Middleware } from './middleware.ts';

export const responseHeaders: Middleware = (spec) => {
  if (spec.headers === undefined) return undefined;
  // With `models`, model-origins.ts sets the headers of CORS.
  const pairs = pairsOf(spec.headers).filter(([name]) => spec.models === undefined || !isCorsHeader(name));
  const added = pairs.filter(([, value]) => value !== '').flat();
  const replaced = new Set(pairs.map(([name]) => name.toLowerCase()));
  const edited = (headers: readonly string[]): string[] => [
    ...headers.filter((_, at) => !replaced.has((headers[at - (at % 2)] ?? '').toLowerCase())),
    ...added,
  ];
  return {
    onResponse(_exchange, response) {
      response.headers = edited(response.headers);
    },
    onSwitch: edited,
  };
};
