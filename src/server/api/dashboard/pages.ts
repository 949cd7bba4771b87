// Serves the dashboard at paths that no route of the API has: its files, and its one page for the URL of each view.

import type { FastifyReply, FastifyRequest } from 'fastify';
import { acceptsGzip } from '../../../lib/accept-encoding.ts';
import { type DashboardFile, DashboardFiles } from './files.ts';
import type { PageOrigins } from './origins.ts';

const apiPaths = /^\/(?:api|hooks|ws)(?:\/|$)/;
/** Every client gets the page here. At other paths only browsers do, so that a program with a wrong URL still gets 404. */
const mainViews =
  /^\/(?:$|(?:services|replicas|nodes|jobs|runs|queues|routes|certificates|settings|secrets|events|cluster|audit|tokens)(?:\/|$))/;
/** The names of these files contain a hash of their content. */
const assets = '/assets/';

/** Resolves with whether it has responded. */
export type ServePage = (request: FastifyRequest, reply: FastifyReply) => Promise<boolean>;

export function dashboardPages(directory: string, origins: PageOrigins): ServePage {
  const files = new DashboardFiles(directory);
  return async (request, reply) => {
    const [path = ''] = request.url.split('?', 1);
    if ((request.method !== 'GET' && request.method !== 'HEAD') || apiPaths.test(path)) return false;
    const isAsset = path.startsWith(assets);
    const isView =
      mainViews.test(path) || (!isAsset && request.headers.accept?.includes('text/html') === true);
    const file = (await files.get(path)) ?? (isView ? await files.get('/index.html') : undefined);
    if (file === undefined) return false;
    reply.headers({
      'cache-control': isAsset ? 'public, max-age=31536000, immutable' : 'no-cache',
      'content-security-policy': contentPolicy(origins.policySources(request.raw), file),
      'cross-origin-resource-policy': 'same-origin',
      'referrer-policy': 'same-origin',
      'x-content-type-options': 'nosniff',
    });
    send(request, reply, file);
    return true;
  };
}

function send({ headers }: FastifyRequest, reply: FastifyReply, file: DashboardFile): void {
  reply.headers({ etag: file.tag, vary: 'accept-encoding' });
  if (headers['if-none-match']?.includes(file.tag) === true) return void reply.code(304).send();
  const isGzipped = acceptsGzip(headers['accept-encoding']);
  if (isGzipped) reply.header('content-encoding', 'gzip');
  reply.type(file.type).send(isGzipped ? file.gzipped : file.plain);
}

function contentPolicy(peers: readonly string[], { styleHashes }: DashboardFile): string {
  const sources = peers.flatMap((source) => [source, source.replace('http', 'ws')]);
  return [
    "default-src 'none'",
    "script-src 'self'",
    ["style-src 'self'", ...styleHashes].join(' '),
    "img-src 'self' data:",
    ["connect-src 'self'", ...new Set(sources)].join(' '),
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
  ].join('; ');
}
