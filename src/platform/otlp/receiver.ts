// Sends one OTLP/HTTP request, and classifies the response as the specification does (https://opentelemetry.io/docs/specs/otlp).
// Redirects are not followed, because they would take the credentials to another host.

import * as http from 'node:http';
import * as https from 'node:https';
import type { LookupFunction } from 'node:net';
import { messageOf } from '../../lib/errors.ts';
import { parseJson } from '../../lib/json.ts';
import { version } from '../../model/version.ts';
import { exportErrorChars, type Signal } from '../../protocol/agent/otel.ts';
import { otlpLimits } from './limits.ts';

export interface Receiver {
  readonly endpoint: string;
  readonly ca?: string | undefined;
  /** Nothing is sent while a named secret has no text. */
  readonly secret?: { readonly name: string; readonly text: string | undefined } | undefined;
  /** The default would block threads that also write files. */
  readonly lookup: LookupFunction;
}

export type Outcome =
  | { readonly kind: 'accepted'; readonly rejected: number; readonly error?: string }
  | { readonly kind: 'retry'; readonly afterMs: number; readonly error: string }
  | { readonly kind: 'refused'; readonly error: string };

const retryableStatuses = new Set([429, 502, 503, 504]);

/** Never rejects. */
export async function post(
  receiver: Receiver,
  signal: Signal,
  body: string,
  abort: AbortSignal,
): Promise<Outcome> {
  const { endpoint, ca, secret, lookup } = receiver;
  try {
    const credentials = secret === undefined ? {} : headersOf(secret);
    const headers = {
      ...credentials,
      'content-type': 'application/json',
      'user-agent': `orion-otlp/${version}`,
    };
    const { request } = endpoint.startsWith('https:') ? https : http;
    const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
      request(`${endpoint}/v1/${signal}`, { method: 'POST', headers, ca, lookup, signal: abort }, resolve)
        .on('error', reject)
        .on('close', () => reject(new Error('the receiver closed the connection')))
        .end(body);
    });
    let text = '';
    for await (const chunk of response.setEncoding('utf8')) {
      text += chunk as string;
      if (text.length > otlpLimits.responseCharsMax) break;
    }
    return outcomeOf(response, text, Object.values(credentials));
  } catch (error) {
    const cause: unknown = abort.aborted
      ? abort.reason
      : error instanceof AggregateError
        ? error.errors[0]
        : error;
    return { kind: 'retry', afterMs: 0, error: summary(messageOf(cause)) };
  }
}

/** A secret holds a token, the value of Authorization, or `Name: value` lines. */
function headersOf({ name, text }: NonNullable<Receiver['secret']>): Record<string, string> {
  if (text === undefined)
    throw new Error(`the secret "${name}" is not available; run \`orion secret set ${name} -f FILE\``);
  const value = text.trim();
  if (/^[!-~]+$/.test(value)) return { authorization: `Bearer ${value}` };
  if (/^[\w-]+ [!-~]+$/.test(value)) return { authorization: value };
  return Object.fromEntries(
    value.split(/[\r\n]+/).map((line) => {
      const [, header, content] = /^([\w-]+): +([!-~][ -~]*)$/.exec(line.trim()) ?? [];
      if (header === undefined || content === undefined)
        throw new Error(`the secret "${name}" must hold a token, or one "Name: value" header per line`);
      return [header.toLowerCase(), content];
    }),
  );
}

function outcomeOf(
  { statusCode = 0, headers }: http.IncomingMessage,
  text: string,
  credentials: readonly string[],
): Outcome {
  const { message = text, partialSuccess } = fieldsOf(parseJson(text));
  // Errors become events, which every role reads, and a receiver may quote the credentials.
  const describe = (problem: string, detail: unknown): string => {
    if (typeof detail !== 'string' || detail === '') return problem;
    const tokens = credentials.map((value) => value.slice(value.lastIndexOf(' ') + 1));
    return summary(`${problem}: ${tokens.reduce((rest, token) => rest.replaceAll(token, '***'), detail)}`);
  };
  if (statusCode >= 200 && statusCode < 300) {
    const { rejectedLogRecords, rejectedDataPoints, rejectedSpans, errorMessage } = fieldsOf(partialSuccess);
    const rejected = Math.floor(Number(rejectedLogRecords ?? rejectedDataPoints ?? rejectedSpans));
    return rejected > 0
      ? { kind: 'accepted', rejected, error: describe('partly rejected', errorMessage) }
      : { kind: 'accepted', rejected: 0 };
  }
  const error = describe(`status ${statusCode}`, message);
  if (!retryableStatuses.has(statusCode)) return { kind: 'refused', error };
  const after = headers['retry-after'] ?? '';
  const afterMs = /^\d+$/.test(after) ? Number(after) * 1_000 : Date.parse(after) - Date.now();
  return { kind: 'retry', afterMs: afterMs > 0 ? afterMs : 0, error };
}

const summary = (text: string): string =>
  text
    .replaceAll(/[^!-~]+/g, ' ')
    .trim()
    .slice(0, exportErrorChars);

const fieldsOf = (value: unknown): Readonly<Record<string, unknown>> =>
  typeof value === 'object' ? { ...value } : {};
