// Conditional reads: a client whose ETag still matches gets 304 without a body (RFC 9110 §13.1.2).

import type { FastifyReply } from 'fastify';

/** Sets the ETag of the response. True when the request names it in `If-None-Match`: a tag, a list of them, or `*`. */
export function isKnown(reply: FastifyReply, tag: string): boolean {
  reply.header('etag', tag);
  const known = reply.request.headers['if-none-match'];
  if (known === undefined) return false;
  if (known.trim() === '*') return true;
  const opaque = opaqueOf(tag);
  return (known.match(/(W\/)?"[^"]*"/g) ?? []).some((one) => opaqueOf(one) === opaque);
}

/** Weak comparison: it only matters whether the client can keep using its copy. */
const opaqueOf = (tag: string): string => tag.replace(/^W\//, '');

/** The 304 response for a request that {@link isKnown} matched. */
export function sendNotModified(reply: FastifyReply): FastifyReply {
  reply.code(304);
  reply.send();
  return reply;
}
