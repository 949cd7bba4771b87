// Converts errors to problem documents. src/protocol/api/error-meanings.ts maps codes to statuses.

import { OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { Problem } from '../../protocol/api/api.ts';
import { errorMeanings } from '../../protocol/api/error-meanings.ts';

/**
 * `method`: of the request that failed; a read could not have applied anything anyway. `operation`: as what it was
 * submitted.
 */
export function problemOf(error: OrionError, method: string, operation?: string): Problem {
  const { status, title, help } = errorMeanings[error.code];
  const isWrite = !readingMethods.has(method);
  return {
    type: `urn:orion:problem:${error.code}`,
    title,
    status,
    detail: error.message,
    code: error.code,
    help: status === 503 && isWrite ? `Nothing was applied. ${help}` : help, // E1
    ...(error.issues.length === 0 ? {} : { errors: error.issues }),
    ...(operation !== undefined &&
      error.code === 'OUTCOME_UNKNOWN' && { operation: `/api/operations/${operation}` }),
  };
}

const readingMethods: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS']);

/** `contentLength`: as the request named it; one in chunks names none, and is not read to its end. */
function bodyTooLarge(contentLength: string | undefined): OrionError {
  const size = contentLength === undefined ? 'more' : `${contentLength} bytes`;
  return new OrionError(
    'TOO_LARGE',
    `The request body is limited to ${limits.bodyBytesMax} bytes, but has ${size}.`,
  );
}

/** Any thrown value as an {@link OrionError}; undefined when it is a bug of ours, whose words are not the caller's. */
export function asOrionError(error: unknown, contentLength?: string): OrionError | undefined {
  if (error instanceof OrionError) return error;
  if (!(error instanceof Error) || !('statusCode' in error)) return undefined;
  const { statusCode } = error;
  if (typeof statusCode !== 'number' || statusCode < 400 || statusCode >= 500) return undefined;
  if (statusCode === 413) return bodyTooLarge(contentLength);
  // Fastify's own errors are all about what was sent.
  return new OrionError(statusCode === 415 ? 'UNSUPPORTED_MEDIA_TYPE' : 'MALFORMED', error.message);
}

/** To a request that calls the peer by another name, or comes from a foreign page. */
export const unknownHere = (): OrionError =>
  new OrionError(
    'FORBIDDEN',
    'Host or Origin not allowed: use the address of this peer from cluster.toml, or a loopback address.',
  );
