// Sends a hook's HTTP request. Redirects are not followed, so its content reaches only the configured address.

import { request as requestHttp, type IncomingMessage } from 'node:http';
import { request as requestHttps } from 'node:https';
import { messageOf } from '../../src/lib/errors.ts';
import { limits } from '../../src/lib/limits.ts';
import { type HookRequest, methodDefault } from '../../src/model/services/hooks.ts';
import type { LookupFunction } from '../../src/platform/net/sockets.ts';
import { type Answer, failed } from './command.ts';

export interface RequestContext {
  /** For `${NAME}`. */
  readonly variables: Readonly<Record<string, string>>;
  /** The body, unless the hook has one. */
  readonly facts: object;
  readonly lookup: LookupFunction;
}

/** For display. The rest of the URL may be secret. */
export const subjectOf = ({ url, method = methodDefault }: HookRequest): string =>
  `${method} ${URL.canParse(url) ? new URL(url).host : 'request'}`;

export async function sendRequest(
  hook: HookRequest,
  { variables, facts, lookup }: RequestContext,
  signal: AbortSignal,
): Promise<Answer> {
  const { method = methodDefault } = hook;
  const missing = new Set<string>();
  const filled = (text: string, put = (value: string): string => value): string =>
    text.replaceAll(/\$\{(\w+)\}/g, (whole, name: string) => {
      const value = Object.hasOwn(variables, name) ? variables[name] : undefined;
      if (value === undefined) missing.add(name);
      return value === undefined ? whole : put(value);
    });
  const url = filled(hook.url);
  const isJson = hook.body === undefined || /^\s*[[{]/.test(hook.body);
  const hasBody = method !== 'GET' && method !== 'HEAD';
  const text =
    hook.body === undefined
      ? JSON.stringify(facts)
      : filled(hook.body, isJson ? (value) => JSON.stringify(value).slice(1, -1) : undefined);
  const headers = {
    ...(hasBody && { 'content-type': isJson ? 'application/json' : 'text/plain; charset=utf-8' }),
    ...lowerCased(hook.headers, filled),
    ...(hasBody && { 'content-length': String(Buffer.byteLength(text)) }),
  };
  if (missing.size > 0) {
    return failed(`was not sent: the replica has no variable ${[...missing].join(', ')}`);
  }
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const send = url.startsWith('https:') ? requestHttps : requestHttp;
      // A dedicated connection, so that none stays open afterwards.
      const request = send(url, { method, headers, signal, lookup, agent: false }, resolve);
      request.once('error', reject);
      request.end(hasBody ? text : undefined);
    });
    const { statusCode = 0 } = response;
    const hasPassed = statusCode >= 200 && statusCode < 300;
    const output = await startOf(response);
    return { hasPassed, words: `answered ${statusCode}`, output: hasPassed ? '' : output };
  } catch (error) {
    return failed(`failed: ${messageOf(error)}`);
  }
}

const lowerCased = (
  headers: HookRequest['headers'],
  filled: (text: string) => string,
): Readonly<Record<string, string>> =>
  Object.fromEntries(
    Object.entries(headers ?? {}).map(([name, value]) => [name.toLowerCase(), filled(value)]),
  );

/** Returns the partial body if it breaks off, since the status already decides the result. */
async function startOf(response: IncomingMessage): Promise<string> {
  let text = '';
  try {
    for await (const data of response.setEncoding('utf8')) {
      text += String(data);
      if (text.length >= limits.hookReportChars) break;
    }
  } catch {
    // Timed out, or the server closed the connection.
  }
  return text.slice(0, limits.hookReportChars).trimEnd();
}
