// The schema of names, apart from their syntax (names.ts), which loads without zod.

import { z } from 'zod';
import { namePattern, nameRule } from './names.ts';

export const nameSchema = z.string().regex(namePattern, nameRule);
