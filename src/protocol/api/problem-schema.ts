// The body of an error of the HTTP API. It stands apart from api.ts, whose schemas a peer needs only for its OpenAPI document.

import { z } from 'zod';
import type { ErrorCode, Issue } from '../../lib/errors.ts';

const issueSchema: z.ZodType<Issue> = z.strictObject({
  path: z.string().describe('dotted path from the root of what was sent; empty for the whole'),
  line: z.int().min(1).exactOptional().describe('line in what was sent, from 1'),
  message: z.string().describe('what would be right'),
});

/** RFC 9457, with a stable code. */
export const problemSchema = z.strictObject({
  type: z.string().describe('urn:orion:problem:CODE'),
  title: z.string(),
  status: z.int().describe('the status of this answer'),
  detail: z.string().describe('what happened'),
  code: (z.string() as unknown as z.ZodType<ErrorCode>).describe('stable, for programs'),
  help: z.string().describe('what the caller can do now'),
  errors: z.array(issueSchema).readonly().exactOptional().describe('everything that is wrong, at once'),
  operation: z
    .string()
    .exactOptional()
    .describe('with OUTCOME_UNKNOWN, of a write: where to ask how it ended'),
});
