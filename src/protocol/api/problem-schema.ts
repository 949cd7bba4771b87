// The body of an API error. It is separate from api.ts, whose schemas a peer needs only for its OpenAPI document.

import { z } from 'zod';
import type { ErrorCode, Issue } from '../../lib/errors.ts';

const issueSchema: z.ZodType<Issue> = z.strictObject({
  path: z.string().describe('dotted path from the root of the request body; empty for the whole body'),
  line: z.int().min(1).exactOptional().describe('line in the request body, from 1'),
  message: z.string().describe('the problem, and how to fix it'),
});

/** RFC 9457, with a stable code. */
export const problemSchema = z.strictObject({
  type: z.string().describe('urn:orion:problem:CODE'),
  title: z.string(),
  status: z.int().describe('the HTTP status of this response'),
  detail: z.string().describe('what happened'),
  code: (z.string() as unknown as z.ZodType<ErrorCode>).describe('stable, for programs'),
  help: z.string().describe('what the caller can do now'),
  errors: z.array(issueSchema).readonly().exactOptional().describe('all validation errors'),
  operation: z
    .string()
    .exactOptional()
    .describe('with OUTCOME_UNKNOWN: the path at which to look up the outcome of the write'),
});
