// The build id, such as `0.1.0+3f9a2c1b`: the version plus the digest that `npm run build` took of the program's files
// (stamp.ts).

import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** Within the built program. */
export const stampFile = join(import.meta.dirname, '..', 'build-stamp');

/** Read together with the code: an upgrade replaces the file while this process still runs the old build. */
const stamp = readStamp();

/** Unbuilt sources have no stamp, and report the version alone. */
export const buildOf = (version: string): string => (stamp === undefined ? version : `${version}+${stamp}`);

function readStamp(): string | undefined {
  try {
    return readFileSync(stampFile, 'utf8');
  } catch {
    return undefined;
  }
}
