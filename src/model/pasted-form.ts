// Names the setting that keeps an app's Compose file: pasted (src/importing/form/kept-form.ts), or started with the CLI
// (src/importing/kept-project.ts). Loads without zod.

import { fnv1a } from '../lib/fnv.ts';
import { namePattern } from './names.ts';

export const pastedFormPrefix = 'pasted-compose-';

export function pastedFormName(app: string): string {
  const name = pastedFormPrefix + app;
  return namePattern.test(name) ? name : `${name.slice(0, 55)}-${fnv1a(app).toString(36)}`;
}
