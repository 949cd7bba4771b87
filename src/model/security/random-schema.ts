// The schema of how a secret is generated (src/lib/random-secret.ts).

import { z } from 'zod';
import { randomLengths } from '../../lib/random-secret.ts';

const lengthRule = `write a length from ${randomLengths.min} to ${randomLengths.max}, such as ${randomLengths.default}`;

export const randomRecipeSchema = z.strictObject({
  random: z
    .int(lengthRule)
    .min(randomLengths.min, lengthRule)
    .max(randomLengths.max, lengthRule)
    .describe('The number of random letters and digits. With `encoding`, the number of random bytes.'),
  encoding: z
    .enum(['hex', 'base64'])
    .optional()
    .describe('Encodes random bytes, as `openssl rand` does. Absent: letters and digits, which fit in URLs.'),
});
