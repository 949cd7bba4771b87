// One request to a webhook, for the notification plugin and for channels. It follows no redirect and reads no response body.

import type { LookupFunction } from 'node:net';
import { requestStream } from '../net/request.ts';

interface WebhookRequest {
  readonly headers: Readonly<Record<string, string>> | undefined;
  /** An object is sent as JSON. Without a body, the method is GET. */
  readonly body: object | string | undefined;
  readonly lookup: LookupFunction;
  readonly signal: AbortSignal;
}

export interface WebhookResponse {
  readonly ok: boolean;
  readonly status: number;
  readonly retryAfterMs: number | undefined;
}

export async function callWebhook(
  url: URL,
  { headers, body, lookup, signal }: WebhookRequest,
): Promise<WebhookResponse> {
  const isJson = typeof body === 'object';
  const type = isJson ? 'application/json' : 'text/plain;charset=UTF-8';
  const response = await requestStream(
    { url, lookup },
    {
      method: body === undefined ? 'GET' : 'POST',
      headers: {
        'user-agent': 'orion',
        accept: '*/*',
        ...(body !== undefined && { 'content-type': type }),
        ...headers,
      },
      body: isJson ? JSON.stringify(body) : body,
      signal,
      bytesMax: 0,
    },
  );
  response.body.destroy();
  const { status } = response;
  const seconds = Number(response.headers['retry-after']);
  return {
    ok: status >= 200 && status < 300,
    status,
    retryAfterMs: seconds >= 0 ? seconds * 1_000 : undefined,
  };
}
