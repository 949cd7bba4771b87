// Finds what copying and editors leave in a YAML or JSON text: Markdown fences, tabs as indentation, and invisible or
// look-alike characters. Parsers report their consequences, often on another line.
//
// A suspect is blamed only if removing it removes an error, so a harmless one never hides the real cause.

import { CST, Lexer } from 'yaml';
import type { Issue } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { oddCharactersIn } from '../../lib/odd-characters.ts';
import { withLineFeeds } from '../../lib/text-encoding.ts';
import { fenceLine, fenceMessage } from './markdown-fence.ts';

interface Suspect {
  readonly index: number;
  readonly length: number;
  /** What the author probably meant. */
  readonly meant: string;
  readonly message: string;
}

type Region = 'comment' | 'string' | 'key' | 'other';

interface Placed extends Suspect {
  readonly line: number;
  readonly column: number;
  readonly region: Region;
}

/** Bounds the work for a text that consists of suspects. */
const suspectsMax = 10_000;

/** Without the column, which a repair shifts. */
const keyOf = ({ line, message }: Issue): string => `${line} ${message.replace(/^column \d+/, '')}`;

/** The causes of `issues`, the syntax errors of `text`; none if they have another cause. `issuesIn` parses a text. */
export function pasteFaults(
  text: string,
  issues: readonly Issue[],
  issuesIn: (text: string) => readonly Issue[],
): readonly Issue[] {
  const explains = (suspects: readonly Suspect[]): boolean => {
    if (suspects.length === 0) return false;
    const remaining = new Set(issuesIn(repaired(text, suspects)).map(keyOf));
    return issues.some((issue) => !remaining.has(keyOf(issue)));
  };
  const lines = new Set(issues.flatMap(({ line = 0 }) => [line, line + 1]));
  const causes = [fencesIn, tabsIn, marksIn].flatMap((find) => {
    const all = placed(text, find(text)).filter(({ region }) => region !== 'comment');
    // In a broken text, a string may only appear to be one.
    const groups = [
      all.filter(({ region }) => region !== 'string'),
      all.filter(({ line }) => lines.has(line)),
      all,
    ];
    return groups.find(explains) ?? [];
  });
  return issuesOf(causes.toSorted((a, b) => a.index - b.index));
}

/** The odd characters of a text that parses. One in a key makes it another key; one in a value may be intended. */
export function strayCharactersIn(text: string): {
  readonly inKeys: readonly Issue[];
  readonly inValues: readonly Issue[];
} {
  const all = straysIn(text);
  return {
    inKeys: issuesOf(all.filter(({ region }) => region === 'key')),
    inValues: issuesOf(all.filter(({ region }) => region !== 'key')),
  };
}

/** `issues`, which concern the value of `text`, with the stray characters that may cause them; likely causes come first. */
export function withStrayCharacters(text: string, issues: readonly Issue[]): readonly Issue[] {
  const all = straysIn(text);
  const lines = new Set(issues.map(({ line }) => line));
  const named = new Map(
    issues.filter(({ message }) => message.includes('(U+')).map((one) => [one.line, one]),
  );
  const likely = all.filter(({ region, line }) => region === 'key' || lines.has(line));
  const possible = all.filter(
    ({ region, line, meant }) => region === 'other' && !lines.has(line) && !isQuote(meant),
  );
  const causes = issuesOf(likely).map((cause) => named.get(cause.line) ?? cause);
  return [...new Set([...causes, ...issues, ...issuesOf(possible)])];
}

function straysIn(source: string): readonly Placed[] {
  const text = withLineFeeds(source.replace(/^\ufeff/, ''));
  return placed(text, marksIn(text)).filter(
    ({ region, meant }) => region !== 'comment' && !(region === 'string' && isQuote(meant)),
  );
}

const isQuote = (character: string): boolean => character === '"' || character === "'";

function* fencesIn(text: string): Generator<Suspect> {
  for (const { 0: line, index } of text.matchAll(new RegExp(fenceLine, 'gm'))) {
    yield { index, length: line.length, meant: '', message: fenceMessage };
  }
}

/** Tabs before the content of a line, also after the dash of a list item. */
function* tabsIn(text: string): Generator<Suspect> {
  for (const { 1: before = '', 2: tabs = '', index } of text.matchAll(/^([ -]*)(\t[\t ]*)/gm)) {
    const meant = tabs.replaceAll('\t', before.endsWith('-') ? ' ' : '  ');
    const message = 'a tab stands here: indent by spaces';
    yield { index: index + before.length, length: tabs.length, meant, message };
  }
}

/** Odd characters, except apostrophes within words. */
function* marksIn(text: string): Generator<Suspect> {
  for (const { index, character, meant, name, remedy } of oddCharactersIn(text)) {
    if (meant === "'" && /^\p{L}{2}$/u.test(text.charAt(index - 1) + text.charAt(index + 1))) continue;
    yield { index, length: character.length, meant, message: `${name} stands here: ${remedy}` };
  }
}

function repaired(text: string, suspects: readonly Suspect[]): string {
  let result = '';
  let from = 0;
  for (const { index, length, meant } of suspects) {
    result += text.slice(from, index) + meant;
    from = index + length;
  }
  return result + text.slice(from);
}

/** `suspects`, which are in the order of the text, with their positions. */
function placed(text: string, suspects: Iterable<Suspect>): readonly Placed[] {
  const regions = regionsOf(text);
  const all: Placed[] = [];
  let current = { end: 0, region: 'other' as Region };
  let line = 1;
  let start = 0;
  let end = text.indexOf('\n');
  for (const suspect of suspects) {
    for (; end !== -1 && end < suspect.index; end = text.indexOf('\n', start)) {
      line += 1;
      start = end + 1;
    }
    while (current.end <= suspect.index) current = regions.next().value;
    if (
      all.push({ ...suspect, line, column: suspect.index - start + 1, region: current.region }) ===
      suspectsMax
    )
      break;
  }
  return all;
}

interface Span {
  readonly end: number;
  readonly region: Region;
}

function* regionsOf(text: string): Generator<Span, Span> {
  const colon = /[ \t]*:/y;
  let end = 0;
  let isScalar = false;
  let isBlock = false;
  for (const lexeme of new Lexer().lex(text)) {
    const type: string | null = isScalar ? 'unquoted' : CST.tokenType(lexeme);
    isScalar = type === 'scalar';
    // These are signals of the lexer, not text.
    if (isScalar || type === 'doc-mode' || type === 'flow-error-end') continue;
    end += lexeme.length;
    colon.lastIndex = end;
    const isQuoted = type?.endsWith('-quoted-scalar') === true;
    if (type === 'comment') yield { end, region: 'comment' };
    else if (type === 'unquoted' && isBlock) yield { end, region: 'string' };
    else if ((isQuoted || type === 'unquoted') && colon.test(text)) yield { end, region: 'key' };
    else yield { end, region: isQuoted ? 'string' : 'other' };
    isBlock = type === 'block-scalar-header' || (isBlock && type !== 'unquoted');
  }
  return { end: Infinity, region: 'other' };
}

/** One issue for each line. */
const issuesOf = (suspects: readonly Placed[]): readonly Issue[] =>
  suspects
    .filter(({ line }, at) => line !== suspects[at - 1]?.line)
    .slice(0, limits.issuesMax)
    .map(({ line, column, message }) => ({ path: '', line, message: `column ${column}: ${message}` }));
