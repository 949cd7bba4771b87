// Restores the line ends of a text that was edited in a browser, whose text fields turn CRLF and CR into LF.

import { groupBy } from './group-by.ts';

const linesOf = (text: string): readonly string[] => text.split(/(?<=\n|\r(?!\n))/);

const withEnd = (line: string, end: string): string => line.replace(/\r\n|\r|\n/, end);

/** A line that `original` has keeps its bytes. Any other gets CRLF if most lines of `original` have that. */
export function withLineEndsOf(original: string, edited: string): string {
  if (!original.includes('\r')) return edited;
  const lines = linesOf(original);
  const countOf = (end: string): number => original.split(end).length - 1;
  const usual = 2 * countOf('\r\n') > countOf('\n') ? '\r\n' : '\n';
  const known = new Map(
    Array.from(
      groupBy(lines, (line) => withEnd(line, '\n')),
      ([line, equal]) => [line, equal.values()],
    ),
  );
  return linesOf(edited)
    .map((line) => known.get(line)?.next().value ?? withEnd(line, usual))
    .join('');
}
