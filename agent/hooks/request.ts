// Sends a hook's HTTP request. Redirects are not followed, so its content reaches only the configured address.

import type { LookupFunction } from 'node:net';
import { messageOf } from '../../src/lib/errors.ts';
import { limits } from '../../src/lib/limits.ts';
import { type HookRequest, methodDefault } from '../../src/model/services/hooks.ts';
import { request } from '../../src/platform/net/request.ts';
import { type Answer, failed } from './command.ts';

export interface RequestContext {
  /** These replace `${NAME}`. */
  readonly variables: Readonly<Record<string, string>>;
  /** These are the body, unless the hook has its own. */
  readonly facts: object;
  readonly lookup: LookupFunction;
}

/** Names only the host, because the rest of the URL may be secret. */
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
  const body =
    hook.body === undefined
      ? JSON.stringify(facts)
      : filled(hook.body, isJson ? (value) => JSON.stringify(value).slice(1, -1) : undefined);
  const headers = {
    ...(hasBody && { 'content-type': isJson ? 'application/json' : 'text/plain; charset=utf-8' }),
    ...lowerCased(hook.headers, filled),
  };
  if (missing.size > 0) {
    return failed(`was not sent: the replica has no variable ${[...missing].join(', ')}`);
  }
  try {
    const { status, text } = await request(
      { url, lookup },
      {
        method,
        headers,
        body: hasBody ? body : undefined,
        signal,
        bytesMax: limits.hookReportChars,
        keepsStart: 'always', // The status alone decides the result.
      },
    );
    const hasPassed = status >= 200 && status < 300;
    return { hasPassed, words: `answered ${status}`, output: hasPassed ? '' : text.trimEnd() };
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
