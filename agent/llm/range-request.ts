// Requests the rest of a file over HTTP, from its origin or from another node.

import { isErrno } from '../../src/lib/errors.ts';
import { skipBytes } from '../../src/platform/fs/partial-file.ts';
import { type Destination, requestStream, type StreamedResponse } from '../../src/platform/net/request.ts';
import { fileLimits } from './limits.ts';
import type { Content } from './transfer.ts';

/** The caller must abort `signal` when it is done, which closes the connection. */
export async function requestFrom(first: Destination, offset: number, signal: AbortSignal): Promise<Content> {
  const headers = {
    'user-agent': 'orion',
    'accept-encoding': 'identity',
    ...(offset > 0 && { range: `bytes=${offset}-` }),
  };
  // The transfer limits the size, by the announced length and the free space.
  const options = { headers, signal, bytesMax: Infinity, idleMs: fileLimits.idleMs };
  let to = first;
  for (let redirects = 0; redirects <= fileLimits.redirectsMax; redirects++) {
    const response = await requestStream(to, options);
    const { location } = response.headers;
    if (!('url' in to) || location === undefined || ![301, 302, 303, 307, 308].includes(response.status))
      return toContent(response, offset);
    response.body.destroy();
    to = { url: new URL(location, to.url), lookup: to.lookup };
  }
  throw new Error(`more than ${fileLimits.redirectsMax} redirects`);
}

function toContent({ status, headers, body }: StreamedResponse, offset: number): Content {
  if (status === 416 && offset > 0) return { chunks: [], totalBytes: offset };
  // A server that does not support ranges sends the whole file.
  if (status === 200)
    return { chunks: readBody(body, offset), totalBytes: parseSize(headers['content-length']) };
  if (status !== 206) throw new Error(`status ${status}`);
  const [, start, total] = /^bytes (\d+)-\d+\/(\d+|\*)$/.exec(headers['content-range'] ?? '') ?? [];
  if (Number(start) !== offset) throw new Error('the response has the wrong range');
  return { chunks: readBody(body, 0), totalBytes: parseSize(total) };
}

const parseSize = (text = ''): number | undefined => (/^\d{1,15}$/.test(text) ? Number(text) : undefined);

async function* readBody(body: AsyncIterable<Uint8Array>, skippedBytes: number): AsyncGenerator<Uint8Array> {
  try {
    yield* skipBytes(body, skippedBytes);
  } catch (error) {
    throw isErrno(error, 'ECONNRESET', 'ETIMEDOUT')
      ? new Error('the connection was lost', { cause: error })
      : error;
  }
}
