// Parses YAML or JSON, and reports errors with their line.
//
// D1. Any text gives a value or a MALFORMED error, including deep nesting and alias bombs. (The library recurses, and a
//     stack overflow inside a regular expression kills the process, hence `nestingMax`.)
// D2. The work is bounded and linear in the text. (The library's check for duplicate keys is quadratic, so this file
//     has its own. Each library error is expensive, so the number of tokens is limited.)

import { Composer, type Document, isScalar, Lexer, LineCounter, Parser, type Scalar, visit } from 'yaml';
import { type Issue, isOrionError, messageOf, OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { oddCharactersIn } from '../../lib/odd-characters.ts';
import { withLineFeeds } from '../../lib/text-encoding.ts';
import { type JsonFault, jsonFault, repeatedKeys } from './json-fault.ts';
import { nestingMax, notYaml, type OddPlace, tooDeep, type ValuePath, YamlValue } from './yaml-value.ts';

export type DocumentFormat = 'yaml' | 'json';

export interface SourceDocument {
  readonly value: unknown;
  /** Where it stands in its text: empty for the only document, else its number, from 0. */
  readonly root: ValuePath;
  /** Line (from 1) of the deepest part of `path` that the text has; undefined for JSON. */
  readonly lineOf: (path: ValuePath) => number | undefined;
  /** What stands at `path` without quotes, as it is written: `1.10` is a number, and may be meant as a text. Undefined for JSON. */
  readonly writtenAt: (path: ValuePath) => string | undefined;
  /** The first character at `path` that looks like another one or like nothing, with its place. Undefined for JSON. */
  readonly oddAt: (path: ValuePath) => OddPlace | undefined;
}

/** Tokens of one text: a manifest as large as may be has fewer. */
const tokensMax = 400_000;
/** Of those that stand outside any collection: comments, directives, documents, errors. */
const outerTokensMax = 10_000;

const keyTwice = 'A key may stand once.';

/** Beyond this column nobody looks for a character that breaks a line: the work stays linear (D2). */
const oddColumnMax = 80;

/** What a text without any document holds. */
const nothing: SourceDocument = {
  value: null,
  root: [],
  lineOf: () => undefined,
  writtenAt: () => undefined,
  oddAt: () => undefined,
};

/**
 * Parses one document. Throws MALFORMED with every syntax error and duplicate key, and INVALID when the text holds
 * several documents.
 */
export function parseDocument(text: string, format: DocumentFormat): SourceDocument {
  const [first, second] = parseAll(text, format);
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
 * Parses every document of a text, at least one: those of a YAML stream, and the items of one that is a list. Empty ones
 * of a stream are left out where others are there. Throws MALFORMED as {@link parseDocument}.
 */
export function parseDocuments(text: string, format: DocumentFormat): readonly SourceDocument[] {
  const all = parseAll(text, format);
  const filled = all.filter(({ value }) => value !== null);
  const documents = (filled.length === 0 ? [nothing] : filled).flatMap(itemsOf);
  if (documents.length === 1) return documents;
  return documents.map((document, number) => Object.assign({}, document, { root: [number] }));
}

function itemsOf(document: SourceDocument): readonly SourceDocument[] {
  const { value, lineOf, writtenAt, oddAt } = document;
  if (!Array.isArray(value) || value.length === 0) return [document];
  return value.map((item: unknown, index) => ({
    value: item,
    root: [],
    lineOf: (path) => lineOf([index, ...path]),
    writtenAt: (path) => writtenAt([index, ...path]),
    oddAt: (path) => oddAt([index, ...path]),
  }));
}

function parseAll(source: string, format: DocumentFormat): readonly SourceDocument[] {
  // A byte-order mark says how a file is encoded, and nothing else.
  const text = withLineFeeds(source.replace(/^\ufeff/, ''));
  try {
    return format === 'json' ? [{ ...nothing, value: parseJson(text) }] : parseYaml(text);
  } catch (error) {
    if (isOrionError(error)) throw error;
    const fault = format === 'json' ? jsonFault(text) : undefined;
    if (fault !== undefined) throw notJson(fault);
    throw new OrionError('MALFORMED', `The text is not valid ${format.toUpperCase()}: ${messageOf(error)}`);
  }
}

function parseJson(text: string): unknown {
  const value: unknown = JSON.parse(text);
  const issues = repeatedKeys(text);
  if (issues.length > 0) throw new OrionError('MALFORMED', keyTwice, { issues });
  return value;
}

function notJson({ line, column, message }: JsonFault): OrionError {
  const issues = [{ path: '', line, message: `column ${column}: ${message}` }];
  return new OrionError('MALFORMED', 'The text is not valid JSON.', { issues });
}

function parseYaml(text: string): readonly SourceDocument[] {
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

  const faults = documents.flatMap(({ errors, warnings }) => [...errors, ...warnings]);
  const odd = faults.length === 0 ? [] : oddMarks(text, lines);
  if (odd.length > 0) throw notYaml(odd); // What nobody can see explains the rest.
  const issues: Issue[] = faults.map(({ pos, message }) => {
    const line = lineAt(pos[0]);
    return tabAt(text, lines, line) ?? tabAt(text, lines, line + 1) ?? { path: '', line, message };
  });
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
    const read = new YamlValue(document, text, lines);
    return {
      value: read.value,
      root: [],
      lineOf: (path) => read.lineOf(path),
      writtenAt: (path) => read.writtenAt(path),
      oddAt: (path) => read.oddAt(path),
    };
  });
}

/**
 * Characters that look like a space, a quotation mark or nothing, where YAML expects one of its own marks: at the beginning of a line,
 * behind `:` or `-`, before `:`. The first of each line. Within a text or a comment they do no harm.
 */
function oddMarks(text: string, lines: LineCounter): readonly Issue[] {
  const issues: Issue[] = [];
  let last = 0;
  for (const { index, name, remedy } of oddCharactersIn(text)) {
    const { line, col } = lines.linePos(index);
    if (line === last || col > oddColumnMax) continue;
    const before = text.slice(index - col + 1, index);
    const isWithin = /(?:^|\s)#/.test(before) || before.split('"').length % 2 === 0;
    const isMark = /(?:^|[:?,[{-])\s*$/.test(before) || /^[^\S\n]*:/.test(text.slice(index + 1, index + 9));
    if (isWithin || !isMark) continue;
    last = line;
    issues.push({ path: '', line, message: `column ${col}: ${name} stands here: ${remedy}` });
    if (issues.length === limits.issuesMax) break;
  }
  return issues;
}

/** An issue for a line that is indented by a tab, which YAML does not allow, and reports as all kinds of things. */
function tabAt(text: string, { lineStarts }: LineCounter, line: number): Issue | undefined {
  const start = lineStarts[line - 1];
  const [indent] = start === undefined ? [] : (/^ *\t/.exec(text.slice(start, start + oddColumnMax)) ?? []);
  if (indent === undefined) return undefined;
  return { path: '', line, message: `column ${indent.length}: a tab stands here: indent by spaces` };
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

/** `spec.services[0].replicas`, from a path's parts. */
export function pathText(path: ValuePath): string {
  let text = '';
  for (const part of path) {
    if (typeof part === 'number') text += `[${part}]`;
    else text += text === '' ? String(part) : `.${String(part)}`;
  }
  return text;
}

/** The path that {@link pathText} wrote as `text`; a key that holds a dot comes back in parts. */
export function partsOf(text: string): ValuePath {
  return [...text.matchAll(/\[(\d+)\]|([^.[\]]+)/g)].map(([, index, key = '']) =>
    index === undefined ? key : Number(index),
  );
}

/**
 * The line of each of `paths` (as issues give them, with the number of the document where there are several) in `text`,
 * which is known to parse; undefined where the format has no lines.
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
