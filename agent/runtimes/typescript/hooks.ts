// Module hooks, which run in Node's loader thread (loader.ts).

import * as fs from 'node:fs';
import type { LoadHook } from 'node:module';
import { fileURLToPath } from 'node:url';
import { formatOf, strip } from './strip.ts';

export const load: LoadHook = async (url, context, next) => {
  if (!/^file:[^?#]*\.[cm]?ts([?#]|$)/.test(url)) return next(url, context);
  const file = fileURLToPath(url);
  const source = strip(await fs.promises.readFile(file, 'utf8'), file);
  const format = formatOf(file, source);
  // What `require` loads has a loader of its own, which the program may have changed.
  return { format, ...(format === 'module' && { source }), shortCircuit: true };
};
