// Resolves paths against the shell's logical working directory. The kernel resolves links, so a service whose
// path goes through `current -> releases/7` would otherwise keep that release when the link changes.

import { statSync } from 'node:fs';
import { isAbsolute, resolve } from 'node:path';

/** Makes `path` absolute, using `$PWD` if that resolves to the same place. */
export function absolutePath(path: string, env: Readonly<Record<string, string | undefined>>): string {
  const resolved = resolve(path);
  const shown = env['PWD'];
  if (isAbsolute(path) || shown === undefined || !isAbsolute(shown)) return resolved;
  if (!isSamePlace(shown, process.cwd())) return resolved; // an environment from elsewhere
  const asShown = resolve(shown, path);
  // Behind a link, `..` is another directory for the shell than for the kernel, which opens the files.
  const leaves = resolve('/a/b', path).startsWith('/a/b') ? false : !isSamePlace(asShown, resolved);
  return leaves ? resolved : asShown;
}

function isSamePlace(one: string, other: string): boolean {
  try {
    const [a, b] = [statSync(one, { bigint: true }), statSync(other, { bigint: true })];
    return a.dev === b.dev && a.ino === b.ino;
  } catch {
    return false;
  }
}
