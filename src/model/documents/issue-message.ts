// The message for an issue of a schema.

import type { z } from 'zod';

export function issueMessage(issue: z.core.$ZodIssue): string {
  // An invalid key has its own issues; the record's summary adds nothing.
  if (issue.code === 'invalid_key') return issue.issues[0]?.message ?? issue.message;
  // A message that a schema has for a value of the wrong type also replaces those of its limits.
  const limit = exceededLength(issue);
  return limit === undefined ? issue.message : `the list is too long: it may have at most ${limit} items`;
}

function exceededLength(issue: z.core.$ZodIssue): number | undefined {
  if (issue.code === 'too_big' && issue.origin === 'array') return Number(issue.maximum);
  if (issue.code !== 'invalid_union') return undefined;
  const own = issue.errors.flat().filter(({ path }) => path.length === 0);
  return own.map(exceededLength).find((limit) => limit !== undefined);
}
