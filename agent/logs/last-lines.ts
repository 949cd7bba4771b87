// Selects the lines of a log that a status report quotes.

import { withoutEscapes } from '../../src/lib/escapes.ts';
import { isErrorLine, isRestartMark } from '../../src/model/services/output.ts';
import type { LogFile } from './file.ts';

const quotedMax = 10;
const searchedMax = 100;

/** The end of the last process's output. An error is kept even if a long stack trace follows it. */
export function lastLinesOf(file: Pick<LogFile, 'last'>): readonly string[] {
  const all = file.last(searchedMax);
  const lines = all.slice(all.findLastIndex(isRestartMark) + 1);
  const plain = lines.map((line) => withoutEscapes(line));
  const at = plain.findLastIndex(isErrorLine);
  const isAboveTrace =
    at >= 0 && at < lines.length - quotedMax && plain.slice(at + 1, at + 5).some(isIndented);
  if (!isAboveTrace) return lines.slice(-quotedMax);
  const head = [...lines.slice(at, at + 3), '...'];
  return [...head, ...lines.slice(head.length - quotedMax)];
}

const isIndented = (line: string): boolean => /^\s/.test(line);
