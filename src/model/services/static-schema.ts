// The schema of how a static site is served.

import { z } from 'zod';

export const staticSchema = z.strictObject({
  fallback: z
    .string()
    .optional()
    .describe(
      'File that answers paths without a file of their own, as index.html for a single-page application. Absent: 404.',
    ),
  maxAgeSeconds: z
    .int()
    .min(0)
    .optional()
    .describe('How long browsers may keep files without asking. Absent: they ask each time.'),
});
