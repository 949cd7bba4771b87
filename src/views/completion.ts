// What the schema permits at the caret. It reads indentation instead of parsing YAML, since a text is rarely valid while it is typed.

import { isOrionError } from '../lib/errors.ts';
import type { JsonSchema } from '../protocol/api/json-schemas.ts';
import { type Explained, explainPath } from './schema-path.ts';

interface Suggestion {
  readonly label: string;
  readonly type: string;
  readonly description: string;
  /** Replaces the typed prefix. */
  readonly insert: string;
}

export interface Completion {
  readonly prefix: string;
  readonly suggestions: readonly Suggestion[];
}

interface Line {
  /** Of its content, after the dash of a list item. */
  readonly column: number;
  readonly isItem: boolean;
  readonly key: string | undefined;
}

export function complete(schema: JsonSchema, text: string, caret: number): Completion | undefined {
  const before = text.slice(0, caret).split('\n');
  const [rest = '', ...after] = text.slice(caret).split('\n');
  const typed = before.pop() ?? '';
  const prefix = /^ *(?:- +)?(?:[\w-]+: +)?([\w/]*)$/.exec(typed)?.[1];
  if (prefix === undefined || rest.trim() !== '') return undefined;
  const line = lineOf(typed);
  const above = linesOf(before.toReversed());
  const field = fieldAt(schema, pathOf(line, above));
  if (field === undefined) return undefined;
  const all =
    line.key === undefined ? keysOf(field, siblingsOf(line, above, linesOf(after))) : valuesOf(field);
  return matching(all, prefix);
}

/** As {@link complete}, for TOML. The nearest table header above the caret gives the path. */
export function completeToml(schema: JsonSchema, text: string, caret: number): Completion | undefined {
  const before = text.slice(0, caret).split('\n');
  const [, key, quote, prefix] = /^\s*(?:([\w.-]+) *= *(["'])?)?([\w/]*)$/.exec(before.pop() ?? '') ?? [];
  if (prefix === undefined) return undefined;
  const start = before.findLastIndex((line) => /^\s*\[/.test(line));
  const field = fieldAt(schema, `${before[start]?.split(']')[0] ?? ''}.${key ?? ''}`.match(/[\w-]+/g) ?? []);
  if (field === undefined) return undefined;
  if (key !== undefined)
    return matching(valuesOf(field, quote === undefined ? JSON.stringify : String), prefix);
  const taken = new Set(before.slice(start + 1).map((line) => line.split('=')[0]?.trim()));
  return matching(keysOf(field, taken, ' = '), prefix);
}

function matching(all: readonly Suggestion[], prefix: string): Completion | undefined {
  // A complete value needs no list, which would take the next Enter.
  if (all.some(({ insert }) => insert === prefix)) return undefined;
  const suggestions = all.filter(({ label }) => label.toLowerCase().startsWith(prefix.toLowerCase()));
  return suggestions.length === 0 ? undefined : { prefix, suggestions };
}

/** The spaces with which the line after `text` starts. */
export const indentAfter = (text: string): string =>
  ' '.repeat(lineOf(text).column + (/: *[|>]?$/.test(text) ? 2 : 0));

function lineOf(text: string): Line {
  const [, lead = '', key] = /^( *(?:- +)?)(?:([\w-]+):)?/.exec(text) ?? [];
  return { column: lead.length, isItem: lead.includes('-'), key };
}

/** Those with content, up to the next document. */
function linesOf(texts: readonly string[]): readonly Line[] {
  const end = texts.findIndex((text) => text.startsWith('---'));
  return (end < 0 ? texts : texts.slice(0, end)).filter((text) => !/^\s*(?:#|$)/.test(text)).map(lineOf);
}

/** `above`: the nearest first. */
function pathOf(line: Line, above: readonly Line[]): readonly string[] {
  const path = [line.key];
  let { column } = line;
  for (const other of above) {
    if (other.column >= column) continue;
    path.unshift(other.key);
    ({ column } = other);
  }
  return path.filter((key) => key !== undefined);
}

/** The other keys of the same mapping. */
function siblingsOf(
  { column, isItem }: Line,
  above: readonly Line[],
  below: readonly Line[],
): ReadonlySet<unknown> {
  const isEdge = (other: Line): boolean => other.column < column || (other.column === column && other.isItem);
  const start = above.findIndex(isEdge);
  const end = below.findIndex(isEdge);
  const lines = [
    ...(isItem ? [] : above.slice(0, start < 0 ? undefined : start + 1)),
    ...below.slice(0, end < 0 ? undefined : end),
  ];
  return new Set(lines.filter((other) => other.column === column).map(({ key }) => key));
}

function fieldAt(schema: JsonSchema, path: readonly string[]): Explained | undefined {
  try {
    return explainPath(schema, path);
  } catch (error) {
    if (isOrionError(error, 'USAGE')) return undefined;
    throw error;
  }
}

const keysOf = (
  { fields }: Explained,
  taken: ReadonlySet<unknown>,
  separator = ': ',
): readonly Suggestion[] =>
  fields
    .filter(({ name }) => !taken.has(name))
    .map(({ name, type, description }) => ({ label: name, type, description, insert: name + separator }));

const valuesOf = (
  { schema, description }: Explained,
  write: (value: unknown) => string = String,
): readonly Suggestion[] =>
  choicesOf(schema).map((value) => ({ label: String(value), type: '', description, insert: write(value) }));

function choicesOf(schema: JsonSchema): readonly unknown[] {
  if (schema.type === 'boolean') return [true, false];
  if (Array.isArray(schema.anyOf)) return schema.anyOf.flatMap(choicesOf);
  return [schema.enum ?? schema.const ?? []].flat();
}
