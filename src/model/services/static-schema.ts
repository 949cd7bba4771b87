// The schema of how a static site is served.

import { z } from 'zod';

export const staticSchema = z.strictObject({
  fallback: z
    .string()
    .optional()
    .describe(
      'File to serve for paths that match no file, such as index.html for a single-page application. Absent: 404.',
    ),
  maxAgeSeconds: z
    .int()
    .min(0)
    .optional()
    .describe('How long browsers may cache files. Absent: they revalidate each time.'),
});
