// An entry of a job's `triggers`, stored and in manifests.

import { z } from 'zod';
import { nameSchema } from './name-schema.ts';

export const triggerSchema = z.strictObject({
  hook: nameSchema.optional().describe('`POST /hooks/NAME` starts a run, with the payload as its input.'),
  secret: nameSchema.optional().describe('Name of the secret that authenticates callers of the hook.'),
  queue: nameSchema.optional().describe('Each message of this queue starts a run, as its input.'),
});
