// Builds the request head for a replica from parsed values, so that a client can neither smuggle a second request nor forge the
// proxy's headers (RFC 9112, section 11.2).

import type { Exchange, HeadChanges, Header } from './exchange.ts';

/** Hop-by-hop headers, and those that the proxy sets. */
const ownHeaders: ReadonlySet<string> = new Set([
  'connection',
  'content-length',
  'expect',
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
  'x-forwarded-for',
  'x-forwarded-host',
  'x-forwarded-proto',
]);

/** Headers that only a trusted proxy may send. */
const isForwarding = (key: string): boolean =>
  key.startsWith('x-forwarded-') || key === 'forwarded' || key === 'x-real-ip';

/** Many services treat `_` and `-` alike. */
function keyOf(name: string): string {
  const lower = name.toLowerCase();
  return lower.includes('_') ? lower.replaceAll('_', '-') : lower;
}

export const headChangesOf = (headers: readonly Header[]): HeadChanges =>
  new Map(headers.map((header) => [keyOf(header[0]), header]));

/** Adds `changes` to those that a request has. Later ones win. */
export function changeHead(request: { headChanges?: HeadChanges }, changes: HeadChanges): void {
  const { headChanges: before } = request;
  request.headChanges = before === undefined ? changes : new Map([...before, ...changes]);
}

/** Headers listed in `Connection` are hop-by-hop. */
function namedByConnection(value: string | undefined): ReadonlySet<string> | undefined {
  if (value === undefined || value === 'keep-alive' || value === 'close') return undefined;
  return new Set(value.split(',').map((name) => name.trim().toLowerCase()));
}

/** The headers that a replica gets, except for Host and those of the framing. */
export function passedHeaders(
  exchange: Exchange,
  changes: HeadChanges | undefined,
  onHeader: (name: string, value: string) => void,
): void {
  const { headers, host } = exchange;
  const { address, isSecure, via } = exchange.requester;
  const named = namedByConnection(exchange.header('connection'));
  for (let at = 0; at < headers.length; at += 2) {
    const name = headers[at] as string;
    const key = keyOf(name);
    if (ownHeaders.has(key) || named?.has(name.toLowerCase()) === true || changes?.has(key) === true)
      continue;
    if (isForwarding(key) && (via === undefined || name.includes('_'))) continue;
    onHeader(name, headers[at + 1] as string);
  }
  // A request enters the cluster with one address, so that services may read either end of the list.
  if (changes?.has('x-forwarded-for') !== true)
    onHeader('X-Forwarded-For', (via === 'hop' && exchange.header('x-forwarded-for')) || address);
  if (changes?.has('x-forwarded-proto') !== true) onHeader('X-Forwarded-Proto', isSecure ? 'https' : 'http');
  if (changes?.has('x-forwarded-host') !== true)
    onHeader('X-Forwarded-Host', (via && exchange.header('x-forwarded-host')) || host);
  if (changes === undefined) return;
  for (const [key, [name, value]] of changes) if (value !== '' && key !== 'host') onHeader(name, value);
}

/** Host can be replaced, but not removed. */
export const passedHost = ({ host }: Exchange, changes: HeadChanges | undefined): string =>
  changes?.get('host')?.[1] || host;

/** `target`: path and query for the replica. */
export function requestHead(exchange: Exchange, target: string, changes: HeadChanges | undefined): string {
  const { upgrade } = exchange;
  let lines = `${exchange.method} ${target} HTTP/1.1\r\nHost: ${passedHost(exchange, changes)}\r\n`;
  passedHeaders(exchange, changes, (name, value) => {
    lines += `${name}: ${value}\r\n`;
  });
  if (upgrade !== undefined) lines += `Connection: Upgrade\r\nUpgrade: ${upgrade}\r\n`;
  if (exchange.body !== undefined && exchange.bodyLength === undefined)
    lines += 'Transfer-Encoding: chunked\r\n';
  else if (exchange.bodyLength !== undefined) lines += `Content-Length: ${exchange.bodyLength}\r\n`;
  return `${lines}\r\n`;
}
