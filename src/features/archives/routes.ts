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
import type { ArchiveName, Archives } from '../../protocol/api/archives.ts';
import { callerOf } from '../../server/api/callers.ts';
import { type ApiContext, sendJson } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import type { Query } from '../../server/api/request.ts';
import { archivesNeededBy } from './needed.ts';
import { sendArchive } from './send.ts';
import { archiveSpec } from './spec.ts';

export const archiveRoutes = (archives: Archives): readonly Handler[] => [
  handle(archiveSpec.list, async ({ context, request, reply }) => {
    const mayRead = findAccess(context, request);
    return sendJson(reply, 200, { items: archives.list().filter(({ digest }) => mayRead(digest)) });
  }),

  handle(archiveSpec.status, async ({ reply, params }) =>
    sendJson(reply, 200, archives.status(parseDigest(params.digest))),
  ),

  handle(archiveSpec.download, async (call) => {
    const { context, request, reply, params } = call;
    const offset = parseSize(call.readQuery(), 'offset', 0);
    const digest = parseDigest(params.digest);
    // This peer may not have applied the node's new work yet.
    if (!findAccess(context, request)(digest)) {
      await context.controlPlane.readBarrier();
      if (!findAccess(context, request)(digest))
        throw new OrionError(
          'FORBIDDEN',
          'No replica, build, trial, restore test or upgrade of this node needs this archive.',
        );
    }
    reply.header('content-type', 'application/x-tar');
    return sendArchive(call, archives, digest, offset);
  }),

  handle(archiveSpec.fetch, async ({ reply, params, readQuery }) =>
    sendJson(reply, 200, archives.obtain(parseArchive(params.digest, readQuery()))),
  ),

  handle(archiveSpec.replicate, async ({ reply, params, readQuery }) => {
    const archive = parseArchive(params.digest, readQuery());
    return sendJson(reply, 200, await archives.copy(archive, limits.requestMs));
  }),

  handle(
    archiveSpec.upload,
    async ({ request, reply, params, readQuery }) => {
      const query = readQuery();
      const archive = parseArchive(params.digest, query);
      const body = bodyOf(request);
      try {
        const content = contentOf(body, request.headers['content-encoding']);
        return sendJson(reply, 200, await archives.append(archive, parseSize(query, 'offset', 0), content)); // A1
      } finally {
        body.unpipe();
        body.resume(); // Unread data would block the next request.
      }
    },
    { parsers: streamBody },
  ),
];

function streamBody(scope: FastifyInstance): void {
  scope.addContentTypeParser('application/octet-stream', (_request, body, done) => done(null, body));
}

/** Returns which archives the caller may read: an agent only those that its node needs (A2). */
function findAccess({ unredactedView }: ApiContext, request: FastifyRequest): (digest: string) => boolean {
  const { role, name } = callerOf(request.raw);
  if (role !== 'agent' || !restrictsNodes(unredactedView)) return () => true;
  const needed = archivesNeededBy(unredactedView, name);
  return (digest) => needed.has(digest);
}

/** Throws MALFORMED. */
function parseDigest(text: string): string {
  const { success, data } = archiveDigestSchema.safeParse(text);
  if (success) return data;
  throw new OrionError('MALFORMED', 'Invalid archive digest: expected sha256: and 64 hexadecimal digits.');
}

const parseArchive = (digest: string, query: Query<string>): ArchiveName => ({
  digest: parseDigest(digest),
  bytes: parseSize(query, 'bytes'),
});

/** Throws MALFORMED. */
function parseSize(query: Query<string>, key: string, absent?: number): number {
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
