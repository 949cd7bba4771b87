// What a route changes in the answers of its service.

import { stickyCookie } from './client-cookies.ts';
import { type BodySink, compressedHeaders, compressTo } from './compression.ts';
import type { Exchange } from './exchange.ts';
import type { Destination } from './passage.ts';
import type { ResponseHead } from './response-head.ts';
import type { ResponseChanges, Route } from './route.ts';

interface Changed {
  readonly headers: string[];
  /** Takes the body instead of the exchange. */
  readonly sink: BodySink | undefined;
}

export function changedResponse(
  exchange: Exchange,
  { route, cookies }: Destination,
  head: ResponseHead,
  replica: string,
): Changed {
  const { spec, responseChanges } = route;
  let { headers } = head;
  const compressed = spec.compress === true ? compressedHeaders(exchange, head) : undefined;
  if (compressed !== undefined) headers = compressed;
  else if (head.length !== undefined) headers.push('Content-Length', String(head.length));
  if (responseChanges !== undefined) headers = changedHeaders(headers, responseChanges);
  if (cookies.length > 0) headers.push(...cookies);
  if (spec.sticky === true) headers.push(...stickyCookie(exchange, route, replica));
  const isCompressed = compressed !== undefined && exchange.method !== 'HEAD';
  return { headers, sink: isCompressed ? compressTo(exchange, head.length === undefined) : undefined };
}

function changedHeaders(headers: readonly string[], { added, replaced }: ResponseChanges): string[] {
  const kept = headers.filter((_, at) => !replaced.has((headers[at - (at % 2)] ?? '').toLowerCase()));
  return [...kept, ...added];
}

/** The answer with which both ends switch to another protocol. */
export function switchingHead({ responseChanges }: Route, { headers, upgrade }: ResponseHead): string {
  const changed = responseChanges === undefined ? headers : changedHeaders(headers, responseChanges);
  let lines = 'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\n';
  if (upgrade !== undefined) lines += `Upgrade: ${upgrade}\r\n`;
  for (let at = 0; at < changed.length; at += 2) lines += `${changed[at]}: ${changed[at + 1]}\r\n`;
  return `${lines}\r\n`;
}
