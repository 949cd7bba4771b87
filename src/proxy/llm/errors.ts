// The gateway's own error responses, in OpenAI's format.

import type { Exchange } from '../http/exchange.ts';

export class ModelError extends Error {
  readonly status: number;
  readonly code: string;
  readonly retryAfterSeconds: number | undefined;

  constructor(status: number, code: string, message: string, retryAfterSeconds?: number) {
    super(message);
    this.status = status;
    this.code = code;
    this.retryAfterSeconds = retryAfterSeconds;
  }
}

/** Aborts a response that has already begun. The access log gets only the code, because a message may quote the request. */
export function sendError(
  exchange: Exchange,
  { status, code, message, retryAfterSeconds }: ModelError,
): void {
  if (exchange.isClosed) return;
  exchange.problem ??= code;
  if (exchange.status !== 0) return exchange.abort();
  const type = status >= 500 ? 'server_error' : status === 429 ? 'rate_limit_error' : 'invalid_request_error';
  const headers = ['Content-Type', 'application/json', 'Cache-Control', 'no-store'];
  if (retryAfterSeconds !== undefined) headers.push('Retry-After', String(retryAfterSeconds));
  // OpenAI's clients would otherwise sleep until midnight.
  if (code === 'insufficient_quota') headers.push('X-Should-Retry', 'false');
  if (status === 401) headers.push('WWW-Authenticate', 'Bearer');
  exchange.reply(status, headers, JSON.stringify({ error: { message, type, param: null, code } }));
}

export const invalidRequest = (message: string): ModelError =>
  new ModelError(400, 'invalid_request', message);

export const overloaded = (): ModelError =>
  new ModelError(503, 'gateway_overloaded', 'This node holds too many model requests. Retry later.', 1);
