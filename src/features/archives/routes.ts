// Upload, download and replication of archives (src/protocol/api/archives.ts).
//
// A1. The peer keeps the bytes that it received, however a request ends, so the next request can resume.
// A2. An agent lists and downloads only what its node needs (needed.ts).

import type { FastifyInstance, FastifyRequest } from 'fastify';
import { Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { restrictsNodes } from '../../model/security/node-trust.ts';
import { archiveDigestSchema } from '../../model/services/source-schema.ts';
import type { ArchiveName } from '../../protocol/api/archives.ts';
import { callerOf } from '../../server/api/callers.ts';
import { type ApiContext, sendJson } from '../../server/api/context.ts';
import { alwaysContinue, type Query, queryOf } from '../../server/api/request.ts';
import { sendArchive } from '../../server/api/send-archive.ts';
import { archivesNeededBy } from './needed.ts';

/** The only route with a binary body. */
const archiveContentRoute = '/api/archives/:digest/content';

type WithDigest = { Params: { digest: string } };

export function archiveRoutes(
  app: FastifyInstance,
  { archives, clients, controlPlane, unredactedView }: ApiContext,
): void {
  /** Limits an agent to the archives that its node needs (A2). */
  const accessOf = (request: FastifyRequest): ((digest: string) => boolean) => {
    const { role, name } = callerOf(request.raw);
    if (role !== 'agent' || !restrictsNodes(unredactedView)) return () => true;
    const needed = archivesNeededBy(unredactedView, name);
    return (digest) => needed.has(digest);
  };

  app.get('/api/archives', async (request, reply) => {
    queryOf(request, []);
    const mayRead = accessOf(request);
    return sendJson(reply, 200, { items: archives.list().filter(({ digest }) => mayRead(digest)) });
  });

  app.get<WithDigest>('/api/archives/:digest', async (request, reply) => {
    queryOf(request, []);
    return sendJson(reply, 200, archives.status(digestOf(request)));
  });

  app.get<WithDigest>(archiveContentRoute, async (request, reply) => {
    const offset = sizeOf(queryOf(request, ['offset']), 'offset', 0);
    const digest = digestOf(request);
    // This peer may not have applied the node's new work yet.
    if (!accessOf(request)(digest)) {
      await controlPlane.readBarrier();
      if (!accessOf(request)(digest))
        throw new OrionError(
          'FORBIDDEN',
          'No replica, build, restore test or upgrade of this node needs this archive.',
        );
    }
    reply.header('content-type', 'application/x-tar');
    return sendArchive({ archives, clients }, reply, digest, offset);
  });

  app.post<WithDigest>('/api/archives/:digest/fetch', async (request, reply) =>
    sendJson(reply, 200, archives.obtain(archiveOf(request, queryOf(request, ['bytes'])))),
  );

  app.post<WithDigest>('/api/archives/:digest/copies', async (request, reply) => {
    const archive = archiveOf(request, queryOf(request, ['bytes']));
    return sendJson(reply, 200, await archives.copy(archive, limits.requestMs));
  });

  app.register(async (scope) => {
    scope.addContentTypeParser('application/octet-stream', (_request, body, done) => done(null, body));
    alwaysContinue(scope);
    scope.put<WithDigest>(archiveContentRoute, async (request, reply) => {
      const query = queryOf(request, ['offset', 'bytes']);
      const archive = archiveOf(request, query);
      const body = bodyOf(request);
      try {
        const content = contentOf(body, request.headers['content-encoding']);
        return sendJson(reply, 200, await archives.append(archive, sizeOf(query, 'offset', 0), content)); // A1
      } finally {
        body.unpipe();
        body.resume(); // Unread data would block the next request.
      }
    });
  });
}

/** Throws MALFORMED. */
function digestOf({ params }: { readonly params: WithDigest['Params'] }): string {
  const { success, data } = archiveDigestSchema.safeParse(params.digest);
  if (success) return data;
  throw new OrionError('MALFORMED', 'Invalid archive digest: expected sha256: and 64 hexadecimal digits.');
}

const archiveOf = (
  request: { readonly params: WithDigest['Params'] },
  query: Query<string>,
): ArchiveName => ({
  digest: digestOf(request),
  bytes: sizeOf(query, 'bytes'),
});

/** Throws MALFORMED. */
function sizeOf(query: Query<string>, key: string, absent?: number): number {
  const value = query[key];
  if (value === undefined && absent !== undefined) return absent;
  if (value !== undefined && /^\d{1,15}$/.test(value)) return Number(value);
  throw new OrionError('MALFORMED', `"${key}" is required, and must be a number of bytes.`);
}

/** Throws MALFORMED for a missing body, and UNSUPPORTED_MEDIA_TYPE for text. */
function bodyOf({ body }: FastifyRequest): Readable {
  if (body === undefined || body === null) throw new OrionError('MALFORMED', 'A request body is required.');
  if (body instanceof Readable) return body;
  throw new OrionError('UNSUPPORTED_MEDIA_TYPE', 'Send the archive as application/octet-stream.');
}

async function* contentOf(
  body: Readable,
  encoding: string | undefined,
): AsyncGenerator<Uint8Array, void, undefined> {
  try {
    yield* encoding === 'gzip' ? unpacked(body) : body.iterator({ destroyOnReturn: false });
  } catch (error) {
    if (error instanceof OrionError) throw error;
    throw new OrionError('MALFORMED', 'The request body is truncated.', { cause: error });
  }
}

async function* unpacked(body: Readable): AsyncGenerator<Uint8Array, void, undefined> {
  const gunzip = createGunzip();
  body.once('error', (error) => gunzip.destroy(error));
  try {
    yield* body.pipe(gunzip) as AsyncIterable<Buffer>;
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException;
    if (!code.startsWith('Z_')) throw error;
    throw new OrionError('MALFORMED', 'The body has Content-Encoding: gzip, but is not valid gzip.', {
      cause: error,
    });
  }
}
