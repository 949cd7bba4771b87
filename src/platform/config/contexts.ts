// The user's configuration (`~/.config/orion/config.toml`): named clusters, each with a list of peers.
// Owns: the file's format. Does not own: its location, which the CLI decides.
//
// X1. A change rewrites only the lines that it concerns. Comments, order and spelling of the others are preserved.

import { OrionError } from '../../lib/errors.ts';
import { isRaw } from '../../model/documents/raw.ts';
import { parseToml } from '../../model/documents/toml.ts';
import { type TomlStatement, tomlStatements } from './toml-statements.ts';

export interface Contexts {
  /** The context that commands use, if any. */
  readonly current: string | undefined;
  /** By name: URLs of the cluster's peers, at least one. */
  readonly peers: ReadonlyMap<string, readonly string[]>;
}

export const noContexts: Contexts = { current: undefined, peers: new Map() };

/** `file` is named in errors. Throws CONFIG_INVALID, saying what is wrong. */
export function parseContexts(text: string, file: string): Contexts {
  const invalid = (why: string): OrionError => new OrionError('CONFIG_INVALID', `${file}: ${why}`);
  const document = parseToml(text);
  if (document.kind === 'broken') {
    const { line, why } = document;
    throw invalid(line === undefined ? why : `line ${line}, ${why}`);
  }
  const { current, context = {}, ...others } = document.value;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) throw invalid(`unknown key "${unknown}"`);
  if (!isRaw(context)) throw invalid('"context" must be a table, as in [context.home]');
  const peers = new Map(
    Object.entries(context).map(([name, one]) => {
      const { peers: urls, ...rest } = isRaw(one) ? one : {};
      const [stray] = isRaw(one) ? Object.keys(rest) : name === 'current' ? [name] : [];
      if (stray !== undefined) throw invalid(strayKey(stray, isRaw(one) ? `context.${name}` : 'context'));
      if (!isUrls(urls)) throw invalid(`[context.${name}] needs peers = ["http://HOST:6060", ...]`);
      return [name, urls];
    }),
  );
  if (current !== undefined && (typeof current !== 'string' || !peers.has(current))) {
    throw invalid('"current" must name one of the contexts');
  }
  return { current, peers };
}

/** TOML assigns every line below a header to that table, regardless of layout. */
function strayKey(key: string, table: string): string {
  const hint = key === 'current' ? `: write it above the first [${table.split('.')[0] ?? ''}...]` : '';
  return `unknown key "${key}" in [${table}]${hint}`;
}

/** Edits `text` so that it parses as `wanted` (X1). */
export function withContexts(text: string, wanted: Contexts): string {
  const known = parseContexts(text, '');
  const eol = text.includes('\r\n') ? '\r\n' : '\n';
  let changed = text;
  for (const name of known.peers.keys()) if (!wanted.peers.has(name)) changed = withoutContext(changed, name);
  for (const [name, urls] of wanted.peers) {
    if (known.peers.get(name)?.join(' ') !== urls.join(' '))
      changed = withPeers(changed, { name, urls, eol });
  }
  if (known.current !== wanted.current) changed = withCurrent(changed, wanted.current, eol);
  return changed;
}

function withoutContext(text: string, name: string): string {
  let left = text;
  for (const statement of tomlStatements(text).toReversed()) {
    const { path, start, end } = statement;
    if (path[0] !== 'context') continue;
    if (path[1] === name) {
      // Remove the blank line above if another one, or the end of the file, follows.
      const above = /(?:^|\n)\r?\n$/.test(left.slice(0, start)) && /^\s*?(?:\n|$)/.test(left.slice(end));
      const from = above ? left.lastIndexOf('\n', start - 2) + 1 : start;
      left = left.slice(0, from) + left.slice(end);
    } else if (path.length === 1 && statement.kind === 'pair') {
      const { [name]: _gone, ...others } = inlineContexts(text, statement);
      left = replaced(left, statement, inline(others));
    }
  }
  return left;
}

function withPeers(
  text: string,
  { name, urls, eol }: { readonly name: string; readonly urls: readonly string[]; readonly eol: string },
): string {
  const statements = tomlStatements(text).filter(
    ({ kind, path }) => kind === 'pair' && path[0] === 'context',
  );
  for (const statement of statements) {
    const [, one, key] = statement.path;
    if (one === undefined) {
      const all = { ...inlineContexts(text, statement), [name]: { peers: urls } };
      return replaced(text, statement, inline(all));
    }
    if (one === name) return replaced(text, statement, inline(key === undefined ? { peers: urls } : urls));
  }
  const before = text === '' || text.endsWith('\n') ? text : text + eol;
  const gap = before === '' ? '' : eol;
  return `${before}${gap}[context.${keyText(name)}]${eol}peers = ${inline(urls)}${eol}`;
}

function withCurrent(text: string, current: string | undefined, eol: string): string {
  const statement = tomlStatements(text).find(({ path }) => path[0] === 'current');
  if (statement !== undefined) {
    if (current !== undefined) return replaced(text, statement, inline(current));
    return text.slice(0, statement.start) + text.slice(statement.end).replace(/^\r?\n/, '');
  }
  if (current === undefined) return text;
  // Insert above all tables, but below the file's header comment.
  const head = /^(?:[ \t]*#[^\n]*\n)+[ \t]*\r?\n/.exec(text)?.[0] ?? '';
  const rest = text.slice(head.length);
  const gap = rest === '' || /^[ \t]*\r?\n/.test(rest) ? '' : eol;
  return `${head}current = ${inline(current)}${eol}${gap}${rest}`;
}

/** What `context = { … }` holds. */
function inlineContexts(text: string, { start, end }: TomlStatement): Readonly<Record<string, unknown>> {
  const document = parseToml(text.slice(start, end));
  const context = document.kind === 'table' ? document.value['context'] : undefined;
  return isRaw(context) ? context : {};
}

function replaced(text: string, { valueStart, valueEnd }: TomlStatement, value: string): string {
  return `${text.slice(0, valueStart)}${value}${text.slice(valueEnd)}`;
}

/** A value on one line. A string of JSON is one of TOML, too. */
function inline(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(inline).join(', ')}]`;
  if (!isRaw(value)) return JSON.stringify(value);
  const pairs = Object.entries(value).map(([key, one]) => `${keyText(key)} = ${inline(one)}`);
  return pairs.length === 0 ? '{}' : `{ ${pairs.join(', ')} }`;
}

const keyText = (key: string): string => (/^[A-Za-z0-9_-]+$/.test(key) ? key : JSON.stringify(key));

const isUrls = (value: unknown): value is readonly string[] =>
  Array.isArray(value) &&
  value.length > 0 &&
  value.every((url) => typeof url === 'string' && /^https?:\/\//.test(url) && URL.canParse(url));
