// Lets Node 22.8 and later keep the compiled code of commands between runs.
//
// The cache is in the login session's runtime directory. The system empties that, so the code of old releases does not pile up.
// Node's default is a predictable path in /tmp, where another user could plant code.

import { statSync } from 'node:fs';
import * as modules from 'node:module';
import { join } from 'node:path';

const { enableCompileCache } = modules as { readonly enableCompileCache?: (directory: string) => unknown };

export function useCompileCache(args: readonly string[], env: NodeJS.ProcessEnv): void {
  const directory = compileCacheOf(args, env);
  if (directory !== undefined) enableCompileCache?.(directory);
}

/** Undefined for daemons, which would hold the cache in memory, and unless the runtime directory is private to this user. */
export function compileCacheOf([command]: readonly string[], env: NodeJS.ProcessEnv): string | undefined {
  const directory = env['XDG_RUNTIME_DIR'];
  if (directory === undefined || command === 'peer' || command === 'agent') return undefined;
  try {
    const { uid, mode } = statSync(directory);
    return uid === process.getuid?.() && (mode & 0o077) === 0
      ? join(directory, 'orion-compile-cache')
      : undefined;
  } catch {
    return undefined;
  }
}
