// Which lines of a log a reader asks for. Agents with `logQueries` apply it, so that nothing else crosses the network.

import { z } from 'zod';
import { limits } from '../../lib/limits.ts';
import { LinePattern } from '../../lib/line-pattern.ts';
import { isAtLeast, levelOf, logLevels } from './log-level.ts';

const timeMs = z.int().min(0);

export const logSelectionSchema = z.strictObject({
  /** Milliseconds since 1970: lines that the agent read then or later. */
  since: timeMs.optional(),
  /** The same: then or earlier. */
  until: timeMs.optional(),
  /** A text, or an expression between slashes: `/time(d )?out/`. */
  grep: z.string().min(1).max(limits.logGrepChars).optional(),
  ignoreCase: z.boolean().optional(),
  /** Lines at least as serious, and those that name no level. */
  level: z.enum(logLevels).optional(),
});

export type LogSelection = z.infer<typeof logSelectionSchema>;

/** What a line must be like, apart from its time; undefined: every line will do. Throws MALFORMED for an expression that is none. */
export function lineTestOf({
  grep,
  ignoreCase = false,
  level,
}: LogSelection): ((line: string) => boolean) | undefined {
  const hasText = grep === undefined ? undefined : textTestOf(grep, ignoreCase);
  if (level === undefined) return hasText;
  return (line) => (hasText?.(line) ?? true) && isAtLeast(levelOf(line) ?? 'fatal', level);
}

function textTestOf(grep: string, ignoreCase: boolean): (line: string) => boolean {
  const expression = /^\/(.+)\/$/.exec(grep)?.[1];
  if (expression === undefined && !ignoreCase) return (line) => line.includes(grep);
  const pattern = new LinePattern(expression ?? grep.replaceAll(/[\\^$.*+?()[\]{}|]/g, String.raw`\$&`), {
    ignoreCase,
  });
  return (line) => pattern.matches(line);
}
