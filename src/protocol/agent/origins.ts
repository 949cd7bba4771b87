// The leader asks an agent whether mounted files have changed at their origin (src/features/origins/schema.ts).

import { z } from 'zod';
import { fileOriginSchema, mountedArchiveSchema } from '../../model/services/mounted-files-schema.ts';
import { agentCall } from './declare.ts';

const { path, link } = fileOriginSchema.shape;

export const readOrigin = agentCall({
  request: 'origin.read',
  response: 'origin.state',
  /** `plain`: the SHA-256 of the stored archive before its encryption. */
  body: { path, link, plain: z.string().max(64), isSecure: z.boolean() },
  result: {
    /** They have changed too recently to be complete. */
    isChanging: z.boolean().optional(),
    /** The agent has uploaded this archive. `isInVolume`: containers of this node have a copy, too. */
    changed: z
      .strictObject({
        path,
        files: mountedArchiveSchema.omit({ key: true }),
        isInVolume: z.literal(true).optional(),
      })
      .optional(),
  },
  timeoutMs: 60_000,
});
