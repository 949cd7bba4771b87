// Requests the rest of a file over HTTP, from its origin or from another node.

import { get as httpGet, type IncomingMessage, type RequestOptions } from 'node:http';
import { get as httpsGet } from 'node:https';
import { isErrno } from '../files.ts';
import { fileLimits } from './limits.ts';
import type { Content } from './transfer.ts';

/** The caller must abort `options.signal` when it is done, which closes the connection. */
export async function requestFrom(first: URL, offset: number, options: RequestOptions): Promise<Content> {
  const headers = {
    'user-agent': 'orion',
    'accept-encoding': 'identity',
    ...(offset > 0 && { range: `bytes=${offset}-` }),
  };
  let url = first;
  for (let redirects = 0; redirects <= fileLimits.redirectsMax; redirects++) {
    const response = await get(url, { ...options, headers });
    const { location } = response.headers;
    if (location === undefined || ![301, 302, 303, 307, 308].includes(response.statusCode ?? 0))
      return contentOf(response, offset);
    response.destroy();
    url = new URL(location, url);
  }
  throw new Error(`more than ${fileLimits.redirectsMax} redirects`);
}

function get(url: URL, options: RequestOptions): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const request = (url.protocol === 'https:' ? httpsGet : httpGet)(url, options, resolve);
    request.on('socket', (socket) =>
      socket.setTimeout(fileLimits.idleMs, () =>
        request.destroy(new Error(`no response within ${fileLimits.idleMs / 1_000} s`)),
      ),
    );
    request.on('error', reject);
    request.on('close', () => reject(new Error('the connection was closed')));
  });
}

function contentOf(response: IncomingMessage, offset: number): Content {
  const { statusCode, headers } = response;
  if (statusCode === 416 && offset > 0) return { chunks: [], totalBytes: offset };
  // A server that does not support ranges sends the whole file.
  if (statusCode === 200)
    return { chunks: after(response, offset), totalBytes: sizeOf(headers['content-length']) };
  if (statusCode !== 206) throw new Error(`status ${statusCode}`);
  const [, start, total] = /^bytes (\d+)-\d+\/(\d+|\*)$/.exec(headers['content-range'] ?? '') ?? [];
  if (Number(start) !== offset) throw new Error('the response has the wrong range');
  return { chunks: after(response, 0), totalBytes: sizeOf(total) };
}

const sizeOf = (text = ''): number | undefined => (/^\d{1,15}$/.test(text) ? Number(text) : undefined);

async function* after(
  body: AsyncIterable<Buffer>,
  skippedBytes: number,
): AsyncGenerator<Buffer, void, undefined> {
  let position = 0;
  try {
    for await (const chunk of body) {
      if (position + chunk.length > skippedBytes) yield chunk.subarray(Math.max(0, skippedBytes - position));
      position += chunk.length;
    }
  } catch (error) {
    throw isErrno(error, 'ECONNRESET') ? new Error('the connection was lost', { cause: error }) : error;
  }
}
