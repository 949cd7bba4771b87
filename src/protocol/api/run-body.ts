// The body of `POST /api/jobs/NAME/run`.

import { z } from 'zod';
import { limits } from '../../lib/limits.ts';
import { payloadSchema } from '../../model/jobs/job-schema.ts';
import { jobVariables } from '../../model/manifest/jobs.ts';
import { agentVariables } from '../../model/manifest/rules.ts';
import { envNameSchema } from '../../model/manifest/schema.ts';
import { textSchema, withoutProto } from '../../model/manifest/values.ts';

const variableSchema = envNameSchema.refine(
  (name) => !jobVariables.includes(name) && !agentVariables.includes(name),
  'orion sets this variable for each attempt: choose another name',
);

const valueSchema = textSchema.refine(
  (text) => Buffer.byteLength(text) < limits.environmentBytesMax,
  `a process takes less than ${limits.environmentBytesMax} bytes here`,
);

export const runBodySchema = z.strictObject({
  env: withoutProto
    .pipe(z.record(variableSchema, valueSchema))
    .optional()
    .describe("Variables that override the job's. They cannot name settings or secrets."),
  args: z.array(valueSchema).optional().describe("Arguments after the job's."),
  input: payloadSchema
    .refine(({ data, encoding }) => encoding === undefined || z.base64().safeParse(data).success, {
      path: ['data'],
      message: 'not valid base64: encode it, or remove `encoding`',
    })
    .optional()
    .describe('Its standard input.'),
});
