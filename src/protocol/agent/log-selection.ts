// Log filters. Agents with `level2` apply them, so that only matching lines cross the network.

import { z } from 'zod';
import { limits } from '../../lib/limits.ts';
import { logLevels } from './log-level.ts';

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
