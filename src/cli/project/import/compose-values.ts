// Converts Compose values to their manifest form.

import { isRaw } from '../../../model/documents/raw.ts';
import { splitShellWords } from '../../../model/manifest/shell-words.ts';

/** A text, number or boolean as it is written; anything else is empty. */
export const wordOf = (value: unknown): string =>
  typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean' ? String(value) : '';

/** A command as words; a text is split by the rules of the shell, and never run by one. Undefined: there is none. */
export function wordsOf(value: unknown): readonly string[] | undefined {
  if (Array.isArray(value)) return value.length === 0 ? undefined : value.map(String);
  if (typeof value !== 'string' || value.trim() === '') return undefined;
  const split = splitShellWords(value);
  return split.kind === 'words' ? split.words : [value];
}

const unitSeconds: Readonly<Record<string, number>> = { us: 1e-6, ms: 0.001, s: 1, m: 60, h: 3_600 };

/** `1m30s`, `500ms`, or a number of seconds; undefined for anything else. */
export function secondsOf(value: unknown): number | undefined {
  if (typeof value === 'number') return value;
  if (typeof value !== 'string') return undefined;
  const parts = [...value.matchAll(/(\d+(?:\.\d+)?)(us|ms|s|m|h)/g)];
  if (parts.length === 0 || parts.map(([whole]) => whole).join('') !== value.trim()) return undefined;
  return parts.reduce((sum, [, digits, unit = '']) => sum + Number(digits) * (unitSeconds[unit] ?? 0), 0);
}

const unitSizes: Readonly<Record<string, string>> = { b: '', k: 'Ki', m: 'Mi', g: 'Gi' };

/** `512m`, `1GB` as `512Mi`, `1Gi`: their units are binary, too. Undefined for anything else. */
export function sizeOf(value: unknown): string | number | undefined {
  if (typeof value === 'number') return value > 0 ? value : undefined;
  if (typeof value !== 'string') return undefined;
  const [, digits, unit = 'b'] = /^\s*(\d+(?:\.\d+)?)\s*(?:([bkmg])i?b?)?\s*$/i.exec(value) ?? [];
  if (digits === undefined || Number(digits) === 0) return undefined;
  const suffix = unitSizes[unit.toLowerCase()] ?? '';
  return suffix === '' ? Math.round(Number(digits)) : `${digits}${suffix}`;
}

export interface ComposePort {
  /** On which the program listens. */
  readonly inner: number;
  /** On the machine; undefined: any free one. */
  readonly outer: number | undefined;
  readonly protocol: 'tcp' | 'udp';
  /** Only programs on the same machine may connect. */
  readonly isLocal: boolean;
  /** The program listens there, whatever its variable PORT says. */
  readonly isFixed?: boolean;
}

/**
 * `8080:80`, `127.0.0.1:5432:5432`, `9000-9001:9000-9001/udp`, or the long form. `unread`: unparsable
 * entries.
 */
export function portsOf(value: unknown): {
  readonly ports: readonly ComposePort[];
  readonly unread: readonly unknown[];
} {
  const ports: ComposePort[] = [];
  const unread: unknown[] = [];
  for (const one of Array.isArray(value) ? value : []) {
    const read = isRaw(one)
      ? portFrom({
          outer: one['published'],
          inner: one['target'],
          protocol: one['protocol'],
          address: one['host_ip'],
        })
      : shortPort(String(one));
    if (read.length === 0) unread.push(one);
    ports.push(...read);
  }
  return { ports, unread };
}

function shortPort(text: string): readonly ComposePort[] {
  const [, address, outer, inner, protocol] =
    /^(?:(\[[^\]]*\]|[^:]*):(?=.*:))?(?:([\d-]*):)?([\d-]+)(?:\/(\w+))?$/.exec(text) ?? [];
  return portFrom({ address, outer, inner, protocol });
}

function portFrom({
  address,
  outer,
  inner,
  protocol = 'tcp',
}: Readonly<Record<'address' | 'outer' | 'inner' | 'protocol', unknown>>): readonly ComposePort[] {
  const within = rangeOf(inner);
  const without = rangeOf(outer);
  if (within.length === 0 || (protocol !== 'tcp' && protocol !== 'udp')) return [];
  const isLocal = typeof address === 'string' && /^(?:127\.|localhost$|\[?::1)/.test(address);
  return within.map((one, at) => ({ inner: one, outer: without[at], protocol, isLocal }));
}

function rangeOf(value: unknown): readonly number[] {
  const [, from, to = from] = /^(\d{1,5})(?:-(\d{1,5}))?$/.exec(wordOf(value)) ?? [];
  if (from === undefined) return [];
  const length = Math.min(Number(to) - Number(from) + 1, 100);
  return Array.from({ length: Math.max(0, length) }, (_, at) => Number(from) + at);
}

/** A map, or a list of KEY=value. Undefined stands for a variable that Compose takes from its own environment. */
export function pairsOf(value: unknown): Readonly<Record<string, string | undefined>> {
  const entries = Array.isArray(value)
    ? value.map((one) => {
        const text = String(one);
        const at = text.indexOf('=');
        return at < 0 ? [text, undefined] : [text.slice(0, at), text.slice(at + 1)];
      })
    : Object.entries(isRaw(value) ? value : {}).map(([key, one]) => [
        key,
        one === null || one === undefined ? undefined : wordOf(one),
      ]);
  return Object.fromEntries(entries) as Readonly<Record<string, string | undefined>>;
}
