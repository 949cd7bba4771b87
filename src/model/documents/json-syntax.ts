// Locates the syntax errors and duplicate keys of JSON. `JSON.parse` often gives no position, and silently keeps the last duplicate.

import { type JSONVisitor, printParseErrorCode, visit } from 'jsonc-parser';
import type { Issue } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';

/** The first `countMax` issues that `visitor` reports. A text that overflows the stack of the parser ends the search. */
function issuesIn(
  text: string,
  countMax: number,
  visitor: (report: (issue: Issue) => void) => JSONVisitor,
): readonly Issue[] {
  const issues: Issue[] = [];
  const report = (issue: Issue): void => {
    if (issues.push(issue) === countMax) throw new RangeError('enough issues');
  };
  try {
    visit(text, visitor(report), { disallowComments: true });
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
  }
  return issues;
}

export const firstSyntaxError = (text: string): Issue | undefined =>
  issuesIn(text, 1, (report) => ({
    onError(code, _offset, _length, line, column) {
      const words = printParseErrorCode(code).replaceAll(/(?<=[a-z])(?=[A-Z])/g, ' ');
      report({ path: '', line: line + 1, message: `column ${column + 1}: ${words.toLowerCase()}` });
    },
  }))[0];

export function duplicateJsonKeys(text: string): readonly Issue[] {
  const open: Set<string>[] = [];
  return issuesIn(text, limits.issuesMax, (report) => ({
    onObjectBegin: () => void open.push(new Set()),
    onObjectEnd: () => void open.pop(),
    onObjectProperty(key, _offset, _length, line) {
      if (open.at(-1)?.has(key)) report({ path: key, line: line + 1, message: 'this key stands twice' });
      open.at(-1)?.add(key);
    },
  }));
}
