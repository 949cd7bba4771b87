// Splits valid TOML into statements with their positions, so that one can be edited while the rest, comments included, is
// preserved. Finds only their boundaries, and leaves their meaning to the parser.

import { tomlKeys, tomlText } from '../../model/documents/toml-places.ts';

export interface TomlStatement {
  /** `table`: a header such as `[context.home]`; `pair`: a key with its value. */
  readonly kind: 'table' | 'pair';
  /** From the root of the document, as in `['context', 'home', 'peers']`. */
  readonly path: readonly string[];
  /** Its whole lines, `[start, end)`: with indentation, a comment behind it and the end of the line. */
  readonly start: number;
  readonly end: number;
  /** The value of a pair, `[valueStart, valueEnd)`. */
  readonly valueStart: number;
  readonly valueEnd: number;
}

const blankOrComment = /(?:[ \t\r\n]+|#[^\n]*)*/y;
const spaces = /[ \t]*/y;
const restOfLine = /[^\n]*\n?/y;
const token = new RegExp(`${tomlText.source}|[[\\]{}=\\n]`, 'g');

export function tomlStatements(text: string): readonly TomlStatement[] {
  const statements: TomlStatement[] = [];
  let table: readonly string[] = [];
  for (let at = endOf(blankOrComment, text, 0); at < text.length; at = endOf(blankOrComment, text, at)) {
    const start = text.lastIndexOf('\n', at - 1) + 1;
    if (text[at] === '[') {
      const open = text[at + 1] === '[' ? 2 : 1;
      const close = find(text, at + open, ']');
      table = tomlKeys(text.slice(at + open, close));
      const end = endOf(restOfLine, text, close);
      statements.push({ kind: 'table', path: table, start, end, valueStart: close, valueEnd: close });
      at = end;
    } else {
      const equals = find(text, at, '=');
      const valueStart = endOf(spaces, text, equals + 1);
      const valueEnd = endOfValue(text, valueStart);
      const end = endOf(restOfLine, text, valueEnd);
      const path = [...table, ...tomlKeys(text.slice(at, equals))];
      statements.push({ kind: 'pair', path, start, end, valueStart, valueEnd });
      at = end;
    }
  }
  return statements;
}

function endOf(pattern: RegExp, text: string, at: number): number {
  pattern.lastIndex = at;
  pattern.test(text);
  return pattern.lastIndex;
}

/** The next position of `mark` outside strings. */
function find(text: string, from: number, mark: string): number {
  token.lastIndex = from;
  for (let found = token.exec(text); found !== null; found = token.exec(text)) {
    if (found[0] === mark) return found.index;
  }
  return text.length;
}

/** Behind the value that begins at `from`: it ends with its line, unless a bracket is open there. */
function endOfValue(text: string, from: number): number {
  token.lastIndex = from;
  let depth = 0;
  for (let found = token.exec(text); found !== null; found = token.exec(text)) {
    const [mark] = found;
    if (mark === '[' || mark === '{') depth += 1;
    else if (mark === ']' || mark === '}') depth -= 1;
    else if (depth === 0 && (mark === '\n' || mark.startsWith('#'))) return trimmedEnd(text, found.index);
  }
  return trimmedEnd(text, text.length);
}

function trimmedEnd(text: string, end: number): number {
  return text.slice(0, end).trimEnd().length;
}
