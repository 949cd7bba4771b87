// The working directory as the shell shows it. The kernel resolves links, and a service whose path leads through `current ->
// releases/7` would stay with that release when the link moves on.

import { statSync } from 'node:fs';
import { isAbsolute, resolve } from 'node:path';

/** `path` as an absolute one, by way of `$PWD` where that leads to the same place. */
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
