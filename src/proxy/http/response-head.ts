// Parses the head of a replica's response: status, headers for the client, and body framing (RFC 9112, section 6.3).
//
// H1. A line may end in a bare LF (section 2.2), as those of CGI scripts often do. Clients get the parsed headers with CRLF, so they
//     cannot read the head differently. The connection is not used again: had a client's input caused that LF, the rest of the
//     response could pass for the response to another client.

export interface ResponseHead {
  readonly status: number;
  /** Alternating names and values, without hop-by-hop headers. */
  readonly headers: string[];
  /** Content-Length, if present. */
  readonly length: number | undefined;
  readonly isChunked: boolean;
  /** For how long the replica keeps the connection, in milliseconds; 0: it closes it. */
  readonly keptMs: number;
  readonly contentType: string | undefined;
  /** The protocol to which it switches, with status 101. */
  readonly upgrade: string | undefined;
}

const [lineFeed, carriageReturn] = [10, 13];

/** The length of the head with its empty line; undefined if that has not arrived. H1 */
export function headLengthIn(bytes: Buffer): number | undefined {
  for (let at = bytes.indexOf(lineFeed); at >= 0; at = bytes.indexOf(lineFeed, at + 1)) {
    const next = bytes[at + 1] === carriageReturn ? at + 2 : at + 1;
    if (bytes[next] === lineFeed) return next + 1;
  }
  return undefined;
}

/** `text` ends with the empty line. Error messages are sentence fragments. */
export function parseResponseHead(text: string, keptMs: number): ResponseHead {
  let at = text.indexOf('\n') + 1;
  if (!text.startsWith('HTTP/1.') || text.charCodeAt(8) !== 32) throw new Error('its response is not HTTP/1');
  const status = Number(text.slice(9, 12));
  if (!(status >= 100 && status <= 999)) throw new Error('its response has no status');
  const isOld = text.charCodeAt(7) === 48; // HTTP/1.0
  const headers: string[] = [];
  let length: number | undefined;
  let coding: string | undefined;
  let connection: string | undefined;
  let keepAlive: string | undefined;
  let upgrade: string | undefined;
  let contentType: string | undefined;
  const emptyLine = text.length - (text.endsWith('\r\n') ? 2 : 1);
  while (at < emptyLine) {
    const end = text.indexOf('\n', at);
    const colon = text.indexOf(':', at);
    if (colon <= at || colon > end) throw new Error('a header of its response has no name');
    const name = text.slice(at, colon);
    const value = text.slice(colon + 1, end).trim();
    if (name.includes('\r') || value.includes('\r'))
      throw new Error('a header of its response has a bare CR');
    at = end + 1;
    switch (name.toLowerCase()) {
      case 'content-length':
        length = checkedLength(value, length);
        break;
      case 'transfer-encoding':
        coding = coding === undefined ? value.toLowerCase() : `${coding}, ${value.toLowerCase()}`;
        break;
      case 'connection':
        connection = connection === undefined ? value.toLowerCase() : `${connection}, ${value.toLowerCase()}`;
        break;
      case 'keep-alive':
        keepAlive = value;
        break;
      case 'upgrade':
        upgrade = value;
        break;
      case 'content-type':
        contentType = value;
        headers.push(name, value);
        break;
      case 'proxy-connection':
      case 'trailer':
        break;
      default:
        headers.push(name, value);
    }
  }
  if (coding !== undefined && coding !== 'chunked')
    throw new Error(`its response has the unsupported transfer coding ${coding}`);
  return {
    status,
    headers: connection === undefined ? headers : withoutNamed(headers, connection),
    length: coding === undefined ? length : undefined,
    isChunked: coding !== undefined,
    keptMs: isKept(isOld, connection) && !/[^\r]\n/.test(text) ? Math.min(keptMs, announcedMs(keepAlive)) : 0,
    contentType,
    upgrade,
  };
}

function checkedLength(value: string, before: number | undefined): number {
  if (!/^\d{1,15}$/.test(value)) throw new Error('its response has an invalid Content-Length');
  const length = Number(value);
  if (before !== undefined && before !== length)
    throw new Error('its response has conflicting Content-Length headers');
  return length;
}

function isKept(isOld: boolean, connection: string | undefined): boolean {
  if (connection === undefined) return !isOld;
  return isOld ? connection.includes('keep-alive') : !connection.includes('close');
}

/** One second less than announced, because the replica counts from its own last byte. */
function announcedMs(keepAlive: string | undefined): number {
  const seconds = keepAlive === undefined ? undefined : /timeout=(\d+)/i.exec(keepAlive)?.[1];
  return seconds === undefined ? Infinity : Math.max(0, Number(seconds) * 1_000 - 1_000);
}

/** Without the headers that `Connection` names. */
function withoutNamed(headers: string[], connection: string): string[] {
  if (connection === 'keep-alive' || connection === 'close' || connection === 'upgrade') return headers;
  const named = new Set(connection.split(',').map((name) => name.trim()));
  return headers.filter((_, at) => !named.has((headers[at - (at % 2)] ?? '').toLowerCase()));
}
