// Tests log lines against the `grep` and `level` of a selection.

import { withoutEscapes } from '../../lib/escapes.ts';
import { isAtLeast, levelOf } from '../../protocol/agent/log-level.ts';
import type { LogSelection } from '../../protocol/agent/log-selection.ts';
import { compilePattern } from './line-pattern.ts';

/** Returns undefined if every line passes. Ignores `since` and `until`. Throws `MALFORMED` for an invalid expression. */
export function lineTestOf({
  grep,
  ignoreCase = false,
  level,
}: LogSelection): ((line: string) => boolean) | undefined {
  const hasText = grep === undefined ? undefined : acrossColours(textTestOf(grep, ignoreCase));
  if (level === undefined) return hasText;
  return (line) => (hasText?.(line) ?? true) && isAtLeast(levelOf(line) ?? 'fatal', level);
}

const acrossColours =
  (test: (line: string) => boolean) =>
  (line: string): boolean =>
    test(line) || (line.includes('\x1b') && test(withoutEscapes(line)));

function textTestOf(grep: string, ignoreCase: boolean): (line: string) => boolean {
  const expression = /^\/(.+)\/$/.exec(grep)?.[1];
  if (expression === undefined && !ignoreCase) return (line) => line.includes(grep);
  return compilePattern(expression ?? grep.replaceAll(/[\\^$.*+?()[\]{}|]/g, String.raw`\$&`), ignoreCase);
}
