// Recognises a plain request: one that has a single meaning, whichever parser reads it. This is no parser of HTTP. It refuses
// nothing; it only declines, and Node's parser then reads the same bytes.
//
// A plain request is GET or PUT in HTTP/1.1, for a path without escapes. Its headers are from a short list, each once, in printable
// ASCII. A PUT has a small JSON body of a declared length. Nothing follows it.

import type { ObjectRoute } from '../exchange.ts';
import { apiLimits } from '../limits.ts';

export interface PlainRequest {
  readonly method: ObjectRoute['method'];
  /** With its query. */
  readonly url: string;
  /** The path up to its last slash, and the rest of it. */
  readonly directory: string;
  readonly name: string;
  /** By their names in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  /** Where the body starts; it takes all bytes from there. */
  readonly bodyAt: number;
}

const firstLine = /^(GET|PUT) ((\/api\/[a-z]+\/)([\w-][\w.-]*)(?:\?[\w=&]+)?) HTTP\/1\.1\r\n/;
const headerLine = /([A-Za-z-]+): ([!-~][ -~]*)\r\n/y;
const jsonType = /^application\/json(?:; ?charset=utf-8)?$/i;
const blankLine = Buffer.from('\r\n\r\n');

/** Without `origin` and `cookie`: browsers need more of a reply than the direct path gives. */
const plainHeaders: ReadonlyMap<string, string> = new Map(
  [
    'accept',
    'accept-encoding',
    'accept-language',
    'authorization',
    'connection',
    'content-length',
    'content-type',
    'host',
    'idempotency-key',
    'if-match',
    'if-none-match',
    'orion-caller',
    'sec-fetch-mode',
    'user-agent',
  ].map((name) => [name, name]), // the constant is faster as a key than an equal string from the request
);

/** `unfinished`: the head is that of a plain request, and some of its body is missing. */
export function plainRequestIn(bytes: Buffer, headBytesMax: number): PlainRequest | 'unfinished' | undefined {
  const bodyAt = bytes.indexOf(blankLine) + blankLine.length;
  if (bodyAt < blankLine.length || bodyAt > headBytesMax) return undefined;
  const head = bytes.toString('latin1', 0, bodyAt - 2);
  const line = firstLine.exec(head);
  if (line === null) return undefined;
  const { 0: all, 2: url = '', 3: directory = '', 4: name = '' } = line;
  const method = line[1] === 'GET' ? 'GET' : 'PUT';
  const headers = headersIn(head, all.length);
  const bodyBytes = headers === undefined ? undefined : bodyBytesOf(method, headers);
  if (headers === undefined || bodyBytes === undefined || bytes.length > bodyAt + bodyBytes) return undefined;
  return bytes.length < bodyAt + bodyBytes ? 'unfinished' : { method, url, directory, name, headers, bodyAt };
}

function headersIn(head: string, from: number): Record<string, string> | undefined {
  const headers: Record<string, string> = {};
  for (headerLine.lastIndex = from; headerLine.lastIndex < head.length;) {
    const line = headerLine.exec(head);
    if (line === null) return undefined;
    const { 1: spelling = '', 2: value = '' } = line;
    const name = plainHeaders.get(spelling.toLowerCase());
    if (name === undefined || headers[name] !== undefined || value.endsWith(' ')) return undefined;
    headers[name] = value;
  }
  const { connection } = headers;
  return connection === undefined || connection.toLowerCase() === 'keep-alive' ? headers : undefined;
}

function bodyBytesOf(method: PlainRequest['method'], headers: PlainRequest['headers']): number | undefined {
  const { 'content-length': length, 'content-type': type } = headers;
  if (method === 'GET') return length === undefined ? 0 : undefined;
  if (type === undefined || !jsonType.test(type) || !/^[1-9]\d{0,8}$/.test(length ?? '')) return undefined;
  return Number(length) <= apiLimits.inlineBodyChars ? Number(length) : undefined;
}
