// Validates the fields of a request body against a schema.

import type { z } from 'zod';
import { type Issue, OrionError } from '../../lib/errors.ts';
import { issueMessage } from './issue-message.ts';

/** Parses the `fields` of a body with `schema`. Throws INVALID with every problem. */
export function parseFields<T extends z.ZodType>(schema: T, fields: object): z.infer<T> {
  const parsed = schema.safeParse(fields);
  if (parsed.success) return parsed.data;
  const issues = parsed.error.issues.map((issue): Issue => ({
    path: issue.path.join('.'),
    message: issueMessage(issue),
  }));
  throw new OrionError('INVALID', 'The request is invalid.', { issues });
}
