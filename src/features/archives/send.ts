// Sends an archive. A download has no time limit, but is closed if the client reads nothing for `responseStallMs`.

import type { FastifyReply } from 'fastify';
import { Readable } from 'node:stream';
import type { Archives } from '../../protocol/api/archives.ts';
import type { Call } from '../../server/api/handle.ts';

/** Throws NOT_FOUND or BUSY. */
export async function sendArchive(
  { context: { clients }, request, reply }: Call,
  archives: Archives,
  digest: string,
  offset: number,
): Promise<FastifyReply> {
  if (request.method === 'HEAD') return reply.send();
  const { socket } = request.raw;
  const content = Readable.from(await archives.read(digest, offset), { objectMode: false });
  try {
    clients.openStream({ socket, response: reply.raw, onStop: () => void reply.raw.destroy() });
  } catch (error) {
    content.destroy();
    throw error;
  }
  clients.onWaiting(socket, true);
  return reply.send(content);
}
