// Builds the request head for a replica from parsed values, so that a client can neither smuggle a second request nor forge the
// proxy's headers (RFC 9112, section 11.2).

import type { Exchange } from './exchange.ts';

/** Hop-by-hop headers, and those that the proxy sets. */
const ownHeaders: ReadonlySet<string> = new Set([
  'connection',
  'content-length',
  'expect',
  'forwarded',
  'host',
  'http2-settings',
  'keep-alive',
  'proxy', // CGI programs would see it as HTTP_PROXY
  'proxy-authorization',
  'proxy-connection',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
  'x-real-ip',
]);

function isOwn(name: string): boolean {
  if (ownHeaders.has(name) || name.startsWith('x-forwarded-')) return true;
  // Many services treat `_` and `-` alike.
  return name.includes('_') && isOwn(name.replaceAll('_', '-'));
}

/** A route's edits to request headers, prepared when the route is compiled. */
export interface HeadChanges {
  /** Lines of headers. */
  readonly added: string;
  /** Names in lower case. */
  readonly removed: ReadonlySet<string>;
}

/** Headers listed in `Connection` are hop-by-hop. */
function namedByConnection(value: string | undefined): ReadonlySet<string> | undefined {
  if (value === undefined || value === 'keep-alive' || value === 'close') return undefined;
  return new Set(value.split(',').map((name) => name.trim().toLowerCase()));
}

/** The headers of the client that a replica gets, one line each. */
export function passedHeaders(
  exchange: Exchange,
  changes: HeadChanges | undefined,
  onHeader: (name: string, value: string) => void,
): void {
  const { headers } = exchange;
  const named = namedByConnection(exchange.header('connection'));
  for (let at = 0; at < headers.length; at += 2) {
    const name = headers[at] as string;
    const lower = name.toLowerCase();
    if (isOwn(lower) || named?.has(lower) === true || changes?.removed.has(lower) === true) continue;
    onHeader(name, headers[at + 1] as string);
  }
}

/** `target`: path and query for the replica. */
export function requestHead(exchange: Exchange, target: string, changes: HeadChanges | undefined): string {
  const { host, client, upgrade } = exchange;
  let lines = `${exchange.method} ${target} HTTP/1.1\r\nHost: ${host}\r\n`;
  passedHeaders(exchange, changes, (name, value) => {
    lines += `${name}: ${value}\r\n`;
  });
  lines += `${client.forwardedHeaders}X-Forwarded-Host: ${host}\r\n`;
  if (upgrade !== undefined) lines += `Connection: Upgrade\r\nUpgrade: ${upgrade}\r\n`;
  if (exchange.body !== undefined && exchange.bodyLength === undefined)
    lines += 'Transfer-Encoding: chunked\r\n';
  else if (exchange.bodyLength !== undefined) lines += `Content-Length: ${exchange.bodyLength}\r\n`;
  return `${lines}${changes?.added ?? ''}\r\n`;
}
