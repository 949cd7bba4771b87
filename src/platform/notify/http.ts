// One request to a webhook, for the notification plugin and for channels. It follows no redirect.

import type { IncomingMessage } from 'node:http';
import type { LookupFunction } from 'node:net';
import { finished } from 'node:stream';
import { requestStream } from '../net/request.ts';

/** Only the start of a body is read, so one that is large or never ends cannot delay further messages. */
const bodyLimits = { bytesMax: 4_096, waitMs: 1_000 } as const;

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
  /** The start of its body. */
  readonly text: string;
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
      bytesMax: bodyLimits.bytesMax,
    },
  );
  const { status } = response;
  const seconds = Number(response.headers['retry-after']);
  return {
    ok: status >= 200 && status < 300,
    status,
    retryAfterMs: seconds >= 0 ? seconds * 1_000 : undefined,
    text: await startOf(response.body),
  };
}

async function startOf(body: IncomingMessage): Promise<string> {
  let text = '';
  body.setEncoding('utf8').on('data', (chunk: string) => (text += chunk));
  const timer = setTimeout(() => body.destroy(), bodyLimits.waitMs);
  await new Promise((resolve) => finished(body, resolve));
  clearTimeout(timer);
  return text;
}
