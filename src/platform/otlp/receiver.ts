// Sends one OTLP/HTTP request, and classifies the response as the specification does (https://opentelemetry.io/docs/specs/otlp).
// Redirects are not followed, because they would take the credentials to another host.

import type { LookupFunction } from 'node:net';
import { messageOf } from '../../lib/errors.ts';
import { parseJson } from '../../lib/json.ts';
import { version } from '../../model/version.ts';
import { exportErrorChars, type Signal } from '../../protocol/agent/otel.ts';
import { type BufferedResponse, request } from '../net/request.ts';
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
    const response = await request(
      { url: `${endpoint}/v1/${signal}`, lookup, agent: 'shared', tls: { ca } },
      {
        method: 'POST',
        headers,
        body,
        signal: abort,
        bytesMax: otlpLimits.responseBytesMax,
        keepsStart: 'if-too-large',
      },
    );
    return classify(response, Object.values(credentials));
  } catch (error) {
    return { kind: 'retry', afterMs: 0, error: summary(messageOf(error)) };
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

function classify({ status, headers, text }: BufferedResponse, credentials: readonly string[]): Outcome {
  const { message = text, partialSuccess } = fieldsOf(parseJson(text));
  // Errors become events, which every role reads, and a receiver may quote the credentials.
  const describe = (problem: string, detail: unknown): string => {
    if (typeof detail !== 'string' || detail === '') return problem;
    const tokens = credentials.map((value) => value.slice(value.lastIndexOf(' ') + 1));
    return summary(`${problem}: ${tokens.reduce((rest, token) => rest.replaceAll(token, '***'), detail)}`);
  };
  if (status >= 200 && status < 300) {
    const { rejectedLogRecords, rejectedDataPoints, rejectedSpans, errorMessage } = fieldsOf(partialSuccess);
    const rejected = Math.floor(Number(rejectedLogRecords ?? rejectedDataPoints ?? rejectedSpans));
    return rejected > 0
      ? { kind: 'accepted', rejected, error: describe('partly rejected', errorMessage) }
      : { kind: 'accepted', rejected: 0 };
  }
  const error = describe(`status ${status}`, message);
  if (!retryableStatuses.has(status)) return { kind: 'refused', error };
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
