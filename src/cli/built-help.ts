// The text of `orion --help`. Rendering it loads every command, so the build does that once (src/tooling/render-help.ts).

import { existsSync, readFileSync } from 'node:fs';

/** Absent where there is no bundle, such as in the sources. */
const helpFile = new URL('../../bundle/help.txt', import.meta.url);

export const fullHelp = async (): Promise<string> =>
  existsSync(helpFile) ? readFileSync(helpFile, 'utf8') : (await import('./help.ts')).renderHelp();
