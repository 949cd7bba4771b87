// One request to a webhook, for the notification plugin and for channels. It follows no redirect and reads no response body.
// Why not fetch: it takes no `lookup`, and in a peer the default one blocks threads that the disk needs.

import { request as plainRequest } from 'node:http';
import { request as secureRequest } from 'node:https';
import type { LookupFunction } from 'node:net';

interface WebhookRequest {
  readonly headers: Readonly<Record<string, string>> | undefined;
  /** An object is sent as JSON. Without a body, the method is GET. */
  readonly body: object | string | undefined;
  readonly lookup?: LookupFunction;
  readonly signal: AbortSignal;
}

export interface WebhookResponse {
  readonly ok: boolean;
  readonly status: number;
  readonly retryAfterMs: number | undefined;
}

export function callWebhook(
  url: URL,
  { headers, body, ...connection }: WebhookRequest,
): Promise<WebhookResponse> {
  const isJson = typeof body === 'object';
  const type = isJson ? 'application/json' : 'text/plain;charset=UTF-8';
  const options = {
    ...connection,
    agent: false,
    method: body === undefined ? 'GET' : 'POST',
    headers: {
      'user-agent': 'orion',
      accept: '*/*',
      ...(body !== undefined && { 'content-type': type }),
      ...headers,
    },
  };
  return new Promise((resolve, reject) => {
    const request = (url.protocol === 'https:' ? secureRequest : plainRequest)(url, options, (response) => {
      const status = response.statusCode ?? 0;
      const seconds = Number(response.headers['retry-after']);
      resolve({
        ok: status >= 200 && status < 300,
        status,
        retryAfterMs: seconds >= 0 ? seconds * 1_000 : undefined,
      });
      response.destroy();
    });
    request.on('error', reject);
    request.on('close', () => reject(new Error('the connection closed without a response')));
    request.end(isJson ? JSON.stringify(body) : body);
  });
}
