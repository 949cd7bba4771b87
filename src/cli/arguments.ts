// Parsers for command-line arguments. Each throws `USAGE` with the expected format.

import { OrionError } from '../lib/errors.ts';
import type { PublishedPort } from '../project/detect/service.ts';

/** A whole number in `[min, 2^53)`, in decimal digits; `what` names it in the error. */
export function parseCount(text: string, what: string, min = 0): number {
  const value = Number(text);
  if (/^[0-9]+$/.test(text) && Number.isSafeInteger(value) && value >= min) return value;
  throw new OrionError('USAGE', `${what} is a whole number of ${min} or more, not "${text}"`);
}

/** URLs separated by commas; a trailing slash is dropped. At least one. */
export function parseUrls(text: string, what: string): string[] {
  const urls = text
    .split(',')
    .map((url) => url.trim().replace(/\/+$/, ''))
    .filter((url) => url !== '');
  if (urls.length > 0 && urls.every(isHttpUrl)) return urls;
  throw new OrionError(
    'USAGE',
    `${what} must be a list of URLs such as http://127.0.0.1:6060,..., not "${text}"`,
  );
}

function isHttpUrl(text: string): boolean {
  if (!URL.canParse(text)) return false;
  const { protocol, username, password, search, hash } = new URL(text);
  return /^https?:$/.test(protocol) && `${username}${password}${search}${hash}` === '';
}

/** `key=value` pairs; the value may hold further `=`. A key given twice is an error. */
export function parseLabels(pairs: readonly string[]): Record<string, string> {
  const labels = new Map<string, string>();
  for (const pair of pairs) {
    const at = pair.indexOf('=');
    const key = pair.slice(0, at);
    if (at < 1 || labels.has(key)) {
      throw new OrionError('USAGE', `--label takes key=value, each key once, not "${pair}"`);
    }
    labels.set(key, pair.slice(at + 1));
  }
  return Object.fromEntries(labels);
}

/** `NAME=value` pairs; `what` names them in the error. */
export function parseVariables(given: readonly string[], what = '--env'): Readonly<Record<string, string>> {
  return Object.fromEntries(
    given.map((text) => {
      const at = text.indexOf('=');
      if (at < 1) throw new OrionError('USAGE', `${what} "${text}": write KEY=value`);
      return [text.slice(0, at), text.slice(at + 1)];
    }),
  );
}

/** `3000` or `8080:80`. Throws `USAGE`. */
export function parsePublishedPort(text: string, option: string): PublishedPort {
  const [, outer, inner] = /^(\d{1,5})(?::(\d{1,5}))?$/.exec(text) ?? [];
  const ports = [outer, inner].flatMap((one) => (one === undefined ? [] : [Number(one)]));
  if (outer === undefined || !ports.every((one) => one >= 1 && one <= 65_535)) {
    throw new OrionError(
      'USAGE',
      `${option} "${text}" is not a valid port: write 3000, or 8080:80 for a program that listens on port 80`,
    );
  }
  return { outer: Number(outer), inner: inner === undefined ? undefined : Number(inner) };
}
