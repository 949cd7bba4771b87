// `compress`: sends text as gzip to clients that accept it.

import { constants, createGzip, type Gzip } from 'node:zlib';
import { acceptsGzip } from '../../../lib/accept-encoding.ts';
import type { BodySink, Exchange } from '../exchange.ts';
import { httpLimits } from '../limits.ts';
import type { ResponseHead } from '../response-head.ts';
import type { Middleware } from './middleware.ts';

export const compress: Middleware = (spec) => {
  if (spec.compress !== true) return undefined;
  return {
    onResponse(exchange, response) {
      const { head } = response;
      const headers = compressedHeaders(exchange, head, response.headers);
      if (headers === undefined) return;
      response.headers = headers;
      if (exchange.method !== 'HEAD') response.sink = compressTo(exchange, head.length === undefined);
    },
  };
};

const text =
  /^(?:text\/(?!event-stream)|application\/(?:[\w.+-]*(?:json|xml|javascript|yaml)|wasm)|image\/(?:svg|bmp|x-icon)|font\/(?:ttf|otf))/i;

const valueOf = (headers: readonly string[], name: string): string | undefined => {
  for (let at = 0; at < headers.length; at += 2)
    if (headers[at]?.toLowerCase() === name) return headers[at + 1];
  return undefined;
};

/** The headers of the compressed response, or undefined if it stays uncompressed. Adds `Vary` to text in both cases. */
function compressedHeaders(exchange: Exchange, head: ResponseHead, headers: string[]): string[] | undefined {
  const { status, length, contentType } = head;
  if (contentType === undefined || !text.test(contentType)) return undefined;
  headers.push('Vary', 'Accept-Encoding');
  const isFit =
    status >= 200 && ![204, 206, 304].includes(status) && (length ?? Infinity) >= httpLimits.compressBytesMin;
  if (!isFit || !acceptsGzip(exchange.header('accept-encoding'))) return undefined;
  if (valueOf(headers, 'content-encoding') !== undefined) return undefined;
  if (valueOf(headers, 'cache-control')?.includes('no-transform') === true) return undefined;
  const kept = headers.flatMap((name, at) => {
    if (at % 2 === 1 || /^(?:accept-ranges|content-length)$/i.test(name)) return [];
    const value = headers[at + 1] ?? '';
    // Compression changes the bytes, so the ETag becomes weak (RFC 9110, section 8.8.1).
    return name.toLowerCase() === 'etag' && !value.startsWith('W/') ? [name, `W/${value}`] : [name, value];
  });
  return [...kept, 'Content-Encoding', 'gzip'];
}

/** With `isStream`, each chunk is flushed, because the next one may be a long time coming. */
function compressTo(exchange: Exchange, isStream: boolean): BodySink {
  const gzip: Gzip = createGzip({
    level: 5,
    flush: isStream ? constants.Z_SYNC_FLUSH : constants.Z_NO_FLUSH,
  });
  const { onDrain, onClosed } = exchange;
  gzip.on('data', (data: Buffer) => {
    if (!exchange.isClosed && !exchange.write(data)) gzip.pause();
  });
  gzip.on('end', () => exchange.end(undefined, []));
  gzip.on('error', () => exchange.abort());
  gzip.on('drain', () => onDrain?.());
  exchange.onDrain = () => gzip.resume();
  exchange.onClosed = () => {
    gzip.destroy();
    onClosed?.();
  };
  return {
    write: (data) => gzip.write(data),
    end: (data) => void gzip.end(data),
  };
}
