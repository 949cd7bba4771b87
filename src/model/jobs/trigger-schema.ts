// An entry of a job's `triggers`, stored and in manifests.

import { z } from 'zod';
import { nameSchema } from '../name-schema.ts';

export const triggerSchema = z
  .strictObject({
    hook: nameSchema.optional().describe('`POST /hooks/NAME` starts a run, with the payload as its input.'),
    secret: nameSchema
      .optional()
      .describe('The secret that authenticates callers of the webhook; in an insecure cluster, a setting.'),
    queue: nameSchema.optional().describe('Each message of this queue starts a run, as its input.'),
  })
  .refine(
    ({ hook, secret, queue }) =>
      queue === undefined
        ? hook !== undefined && secret !== undefined
        : hook === undefined && secret === undefined,
    'a trigger is either { hook: NAME, secret: NAME } or { queue: NAME }',
  );
