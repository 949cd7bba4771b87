// Parses YAML, JSON or TOML, and reports errors with their line.
//
// D1. Any text gives a value or an OrionError, including deep nesting and alias bombs. (The library recurses, and a
//     stack overflow inside a regular expression kills the process, hence `nestingMax`.)
// D2. The work is bounded and linear in the text. (The library's check for duplicate keys is quadratic, so this file
//     has its own. Each library error is expensive, so the number of tokens is limited.)

import { Composer, type Document, isScalar, Lexer, LineCounter, Parser, type Scalar, visit } from 'yaml';
import { type Issue, isOrionError, messageOf, OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { isNestedTooDeeply, jsonNestingMax } from '../../lib/nesting.ts';
import { duplicateJsonKeys, firstSyntaxError } from './json-syntax.ts';
import { TomlPlaces } from './toml-places.ts';
import { parseToml } from './toml.ts';
import { partsOf } from './value-path.ts';
import { nestingMax, notYaml, tooDeep, type TreeSize, type ValuePath, YamlValue } from './yaml-value.ts';

export type DocumentFormat = 'yaml' | 'json' | 'toml';

type Tags = readonly string[];

export interface SourceDocument {
  readonly value: unknown;
  /** Its path in the text: empty for the only document, otherwise its number, from 0. */
  readonly root: ValuePath;
  /** Line (from 1) of the deepest part of `path` that the text has; undefined for JSON. */
  readonly lineOf: (path: ValuePath) => number | undefined;
  /**
   * The unquoted scalar at `path` as written: `1.10` parses as a number but may be meant as a string.
   * Undefined for JSON.
   */
  readonly writtenAt: (path: ValuePath) => string | undefined;
  /** The explicit YAML tag of the value at `path`. */
  readonly tagAt: (path: ValuePath) => string | undefined;
}

/** Token limit for one text. The largest valid manifest has fewer. */
const tokensMax = 400_000;
/** Limit for tokens outside any collection: comments, directives, documents, errors. */
const outerTokensMax = 10_000;

const keyTwice = 'A key may stand once.';

/** The result for a text without any document. */
const nothing: SourceDocument = {
  value: null,
  root: [],
  lineOf: () => undefined,
  writtenAt: () => undefined,
  tagAt: () => undefined,
};

/**
 * Parses one document. Throws MALFORMED with every syntax error and duplicate key, and INVALID when the text holds
 * several documents, or JSON that is nested too deeply.
 */
export function parseDocument(text: string, format: DocumentFormat): SourceDocument {
  const [first, second] = parseAll(text, format, [], { parts: 0, bytes: 0 });
  if (second !== undefined) {
    const line = second.lineOf([]);
    throw new OrionError('INVALID', 'The text holds several documents: apply each by itself.', {
      issues: [
        { path: '', ...(line === undefined ? {} : { line }), message: 'a second document starts here' },
      ],
    });
  }
  return first ?? nothing;
}

/**
 * Parses every document of a text, at least one: those of a YAML stream, and the items of a document that is
 * a list. Empty documents are skipped if there are others. Throws MALFORMED like {@link parseDocument}. `tags`: the
 * local YAML tags that the text may use, such as `!reset`. `size` receives the size of YAML with its aliases resolved.
 */
export function parseDocuments(
  text: string,
  format: DocumentFormat,
  tags: Tags = [],
  size: TreeSize = { parts: 0, bytes: 0 },
): readonly SourceDocument[] {
  const all = parseAll(text, format, tags, size);
  const filled = all.filter(({ value }) => value !== null);
  const documents = (filled.length === 0 ? [nothing] : filled).flatMap(itemsOf);
  if (documents.length === 1) return documents;
  return documents.map((document, number) => Object.assign({}, document, { root: [number] }));
}

function itemsOf(document: SourceDocument): readonly SourceDocument[] {
  const { value, lineOf, writtenAt, tagAt } = document;
  if (!Array.isArray(value) || value.length === 0) return [document];
  return value.map((item: unknown, index) => ({
    value: item,
    root: [],
    lineOf: (path) => lineOf([index, ...path]),
    writtenAt: (path) => writtenAt([index, ...path]),
    tagAt: (path) => tagAt([index, ...path]),
  }));
}

function parseAll(
  text: string,
  format: DocumentFormat,
  tags: Tags,
  size: TreeSize,
): readonly SourceDocument[] {
  if (format === 'toml') return [tomlDocument(text)];
  try {
    return format === 'json' ? [{ ...nothing, value: parseStrictJson(text) }] : parseYaml(text, tags, size);
  } catch (error) {
    if (isOrionError(error)) throw error;
    const issue = format === 'json' ? firstSyntaxError(text) : undefined;
    if (issue !== undefined)
      throw new OrionError('MALFORMED', 'The text is not valid JSON.', { issues: [issue] });
    throw new OrionError('MALFORMED', `The text is not valid ${format.toUpperCase()}: ${messageOf(error)}`);
  }
}

function parseStrictJson(text: string): unknown {
  const value: unknown = JSON.parse(text);
  if (isNestedTooDeeply(value)) {
    const message = `has more than ${jsonNestingMax} levels of nesting: send such data as a string`;
    throw new OrionError('INVALID', 'The text is nested too deeply.', { issues: [{ path: '', message }] }); // D1
  }
  const issues = duplicateJsonKeys(text);
  if (issues.length > 0) throw new OrionError('MALFORMED', keyTwice, { issues });
  return value;
}

function tomlDocument(text: string): SourceDocument {
  const read = parseToml(text);
  if (read.kind === 'broken') {
    const issue = { path: '', ...(read.line !== undefined && { line: read.line }), message: read.why };
    throw new OrionError('MALFORMED', 'The text is not valid TOML.', { issues: [issue] });
  }
  if (isNestedTooDeeply(read.value)) throw tooDeep(); // D1
  const places = new TomlPlaces(text);
  const withDatesAsText = (value: unknown, path: ValuePath): unknown => {
    if (value instanceof Date) return places.writtenAt(path);
    if (typeof value !== 'object' || value === null) return value;
    if (Array.isArray(value)) return value.map((item, at) => withDatesAsText(item, [...path, at]));
    return Object.fromEntries(
      Object.entries(value).map(([key, one]) => [key, withDatesAsText(one, [...path, key])]),
    );
  };
  return {
    ...nothing,
    value: withDatesAsText(read.value, []),
    lineOf: (path) => places.lineOf(path),
    writtenAt: (path) => places.writtenAt(path),
  };
}

function parseYaml(text: string, tags: Tags, size: TreeSize): readonly SourceDocument[] {
  const lines = new LineCounter();
  const parser = new Parser(lines.addNewLine);
  const composer = new Composer({
    lineCounter: lines,
    uniqueKeys: false, // D2
    prettyErrors: false,
    logLevel: 'silent',
  });
  lines.addNewLine(0);
  const documents = [...composer.compose(boundedTokens(parser, text))];
  const lineAt = (offset: number): number => lines.linePos(offset).line;

  const faults = documents
    .flatMap(({ errors, warnings }) => [...errors, ...warnings])
    .filter(({ code, pos }) => code !== 'TAG_RESOLVE_FAILED' || !tags.includes(text.slice(pos[0], pos[1])));
  const issues: Issue[] = faults.map(({ pos, message }) => ({ path: '', line: lineAt(pos[0]), message }));
  for (const { value, range } of documents.flatMap(duplicateKeys)) {
    const remedy = value === '<<' ? ': write <<: [*one, *other]' : '';
    const line = lineAt(range?.[0] ?? 0);
    issues.push({ path: String(value), line, message: `this key stands twice${remedy}` });
  }
  if (issues.length > 0) {
    const told = issues.slice(0, limits.issuesMax);
    throw faults.length > 0 ? notYaml(told) : new OrionError('MALFORMED', keyTwice, { issues: told });
  }
  return documents.map((document) => {
    const read = new YamlValue(document, lines, size);
    return {
      value: read.value,
      root: [],
      lineOf: (path) => read.lineOf(path),
      writtenAt: (path) => read.writtenAt(path),
      tagAt: (path) => read.tagAt(path),
    };
  });
}

/** The tokens of `text`; throws MALFORMED where they nest too deeply (D1), or are too many (D2). */
function* boundedTokens(parser: Parser, text: string): ReturnType<Parser['parse']> {
  let inner = 0;
  let outer = 0;
  for (const lexeme of new Lexer().lex(text)) {
    inner += 1;
    for (const token of parser.next(lexeme)) {
      outer += 1;
      yield token;
    }
    if (parser.stack.length > nestingMax) throw tooDeep();
    if (inner > tokensMax || outer > outerTokensMax) {
      throw new OrionError('MALFORMED', 'The text has too many parts for one document: split it.');
    }
  }
  yield* parser.end();
}

function duplicateKeys(document: Document): readonly Scalar[] {
  const duplicates: Scalar[] = [];
  visit(document, {
    Map: (_, map) => {
      const seen = new Set<unknown>();
      for (const { key } of map.items) {
        if (!isScalar(key)) continue;
        if (seen.has(String(key.value))) duplicates.push(key);
        seen.add(String(key.value));
      }
    },
  });
  return duplicates;
}

/**
 * The line of each of `paths` in `text`, which must parse. Paths are as in issues, with the document number
 * if there are several. Undefined if the format has no lines.
 */
export function linesOf(
  text: string,
  format: DocumentFormat,
  paths: readonly string[],
): readonly (number | undefined)[] {
  const documents = parseDocuments(text, format);
  return paths.map((path) => {
    const parts = partsOf(path);
    if (documents.length === 1) return documents[0]?.lineOf(parts);
    return documents[Number(parts[0])]?.lineOf(parts.slice(1));
  });
}
