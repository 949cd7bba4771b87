// Names the setting that keeps the form with which a Compose file was pasted (src/importing/form/kept-form.ts). Loads without zod.

import { fnv1a } from '../lib/fnv.ts';
import { namePattern } from './names.ts';

export function pastedFormName(app: string): string {
  const name = `pasted-compose-${app}`;
  return namePattern.test(name) ? name : `${name.slice(0, 55)}-${fnv1a(app).toString(36)}`;
}
