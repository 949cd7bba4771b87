// Responds to a request for a site's file, with conditional and range requests (RFC 9110).
// `send` and `sirv` are not used: they derive tags from size and time, so replicas on different nodes disagree and a deployment
// may change a file unnoticed. Neither compresses.

import { lookup } from 'mrmime';
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { extname } from 'node:path';
import type { Transform } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { isErrno } from '../../../src/lib/errors.ts';
import { acceptedIn, compressorFor, isCompressible } from './encodings.ts';
import { EntityTags } from './entity-tags.ts';
import { SiteFiles, type SiteFile } from './site-files.ts';

export interface SiteOptions {
  readonly folder: string;
  readonly fallback?: string | undefined;
  readonly maxAgeSeconds?: number | undefined;
  /** See entity-tags.ts. */
  readonly version?: string | undefined;
}

/** How a file is sent. */
interface Form {
  readonly file: SiteFile;
  readonly tag: string;
  readonly encoding?: string;
  readonly compress?: () => Transform;
}

interface Range {
  readonly start: number;
  /** The last byte. */
  readonly end: number;
}

export class Site {
  readonly #options: SiteOptions;
  readonly #files: SiteFiles;
  readonly #tags: EntityTags;

  constructor(options: SiteOptions) {
    this.#options = options;
    this.#files = new SiteFiles(options.folder, options.fallback);
    this.#tags = new EntityTags(options.version);
  }

  /** Rejects on a disk error, or when the client disconnects. */
  async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (request.method !== 'GET' && request.method !== 'HEAD') {
      return say(response, 405, 'Only GET and HEAD are allowed.', { allow: 'GET, HEAD' });
    }
    const [, path = '/', query = ''] =
      /^(?:https?:\/\/[^/?]*)?([^?]*)(\?.*)?$/is.exec(request.url ?? '') ?? [];
    const found = await this.#files.find(path);
    switch (found.kind) {
      case 'file':
        return this.#send(request, response, { file: found.file, status: 200 });
      case 'missing':
        if (found.file === undefined) return say(response, 404, 'There is no such page.');
        return this.#send(request, response, { file: found.file, status: 404 });
      case 'moved':
        return say(response, 301, 'This page has moved.', { location: found.location + query });
      case 'malformed':
        return say(response, 400, 'This path is malformed.');
    }
  }

  async #send(
    request: IncomingMessage,
    response: ServerResponse,
    { file, status }: { readonly file: SiteFile; readonly status: 200 | 404 },
  ): Promise<void> {
    const type = typeOf(file.path);
    const range = status === 200 ? request.headers.range : undefined;
    const form = await this.#formOf(
      file,
      range === undefined ? request.headers['accept-encoding'] : undefined,
    );
    const { stats, handle } = form.file;
    try {
      const { maxAgeSeconds } = this.#options;
      const isKept = status === 200 && maxAgeSeconds !== undefined;
      const headers: OutgoingHttpHeaders = {
        'cache-control': isKept ? `public, max-age=${maxAgeSeconds}` : 'no-cache',
        etag: `"${form.tag}"`,
        'last-modified': stats.mtime.toUTCString(),
        ...(isCompressible(type) && { vary: 'Accept-Encoding' }),
      };
      if (status === 200 && isKnown(request, headers)) {
        response.writeHead(304, headers).end();
        return;
      }
      const part = range === undefined || !isSame(request, headers) ? undefined : rangeIn(range, stats.size);
      if (part === 'outside') {
        return say(response, 416, 'The range is beyond the end of the file.', {
          'content-range': `bytes */${stats.size}`,
        });
      }
      const { start, end } = part ?? { start: 0, end: stats.size - 1 };
      response.writeHead(part === undefined ? status : 206, {
        ...headers,
        'content-type': type,
        'x-content-type-options': 'nosniff',
        ...(form.encoding === undefined
          ? { 'accept-ranges': 'bytes' }
          : { 'content-encoding': form.encoding }),
        ...(form.compress === undefined && { 'content-length': end - start + 1 }),
        ...(part !== undefined && { 'content-range': `bytes ${start}-${end}/${stats.size}` }),
      });
      if (request.method === 'HEAD' || end < start) {
        response.end();
        return;
      }
      const content = handle.createReadStream({ start, end, autoClose: false });
      await (form.compress === undefined
        ? pipeline(content, response)
        : pipeline(content, form.compress(), response));
    } finally {
      await handle.close();
    }
  }

  /** Takes ownership of `file`, and returns it or a compressed variant. */
  async #formOf(file: SiteFile, accepted: string | undefined): Promise<Form> {
    try {
      const tag = await this.#tags.tagOf(file);
      for (const encoding of acceptedIn(accepted)) {
        const beside = await this.#files.beside(file, encoding.suffix);
        if (beside === undefined) continue;
        await file.handle.close();
        return { file: beside, tag: `${tag}-${encoding.name}`, encoding: encoding.name };
      }
      const [best] = isCompressible(typeOf(file.path)) ? acceptedIn(accepted) : [];
      const compress = best && compressorFor(best, file.stats.size);
      if (best === undefined || compress === undefined) return { file, tag };
      return { file, tag: `${tag}-${best.name}`, encoding: best.name, compress };
    } catch (error) {
      await file.handle.close();
      throw error;
    }
  }
}

function typeOf(path: string): string {
  const extension = extname(path).toLowerCase();
  const type = extension === '.ico' ? 'image/x-icon' : (lookup(extension) ?? 'application/octet-stream');
  return /^text\/|\/json$|\+json$/.test(type) ? `${type}; charset=utf-8` : type;
}

/** Whether the client's cached copy is current. */
function isKnown({ headers }: IncomingMessage, reply: OutgoingHttpHeaders): boolean {
  const tags = headers['if-none-match'];
  if (tags !== undefined) {
    return (
      tags.trim() === '*' || tags.split(',').some((tag) => tag.trim().replace('W/', '') === reply['etag'])
    );
  }
  // Not by "later than": an older version may have been restored.
  return headers['if-modified-since'] === reply['last-modified'];
}

/** Whether the requested range belongs to the version that the client has begun to download. */
function isSame({ headers }: IncomingMessage, reply: OutgoingHttpHeaders): boolean {
  const condition = headers['if-range'];
  return condition === undefined || condition === reply['etag'] || condition === reply['last-modified'];
}

/** Undefined if the whole file is sent: for multiple ranges, or an invalid header. */
function rangeIn(header: string, size: number): Range | 'outside' | undefined {
  const [, first = '', last = ''] = /^\s*bytes\s*=\s*(\d*)\s*-\s*(\d*)\s*$/i.exec(header) ?? [];
  if (first === '' && last === '') return undefined;
  const start = first === '' ? Math.max(0, size - Number(last)) : Number(first);
  const end = first === '' || last === '' ? size - 1 : Math.min(Number(last), size - 1);
  if (first !== '' && last !== '' && Number(last) < Number(first)) return undefined;
  return start > end ? 'outside' : { start, end };
}

function say(
  response: ServerResponse,
  status: number,
  text: string,
  headers: OutgoingHttpHeaders = {},
): void {
  response.writeHead(status, {
    'content-type': 'text/plain; charset=utf-8',
    'cache-control': 'no-cache',
    ...headers,
  });
  response.end(`${text}\n`);
}

/** The client disconnected before the response was complete. */
export const isDeparture = (error: unknown): boolean =>
  isErrno(error, 'ERR_STREAM_PREMATURE_CLOSE', 'ECONNRESET', 'EPIPE', 'ERR_STREAM_DESTROYED');
