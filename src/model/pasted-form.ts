// Names the setting that keeps the form with which a Compose file was pasted (src/importing/form/kept-form.ts). Loads without zod.

import { fnv1a } from '../lib/fnv.ts';
import { namePattern } from './names.ts';

export const pastedFormPrefix = 'pasted-compose-';

export function pastedFormName(app: string): string {
  const name = pastedFormPrefix + app;
  return namePattern.test(name) ? name : `${name.slice(0, 55)}-${fnv1a(app).toString(36)}`;
}
