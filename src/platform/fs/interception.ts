// Lets a program take over calls of `node:fs`, wherever in its code they are made. The agent keeps off hung shares with it.

import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

/** `name` has no suffix `Sync`. Returns a function to call instead, or undefined to let the call through. */
export type Interceptor = (name: string, args: readonly unknown[]) => (() => unknown) | undefined;

/** The first argument of each is a path or an open file. */
const names =
  `access appendFile chmod chown close copyFile exists fchmod fchown fdatasync fstat fsync ftruncate
  lchown link lstat lutimes mkdir mkdtemp open opendir read readFile readdir readlink realpath rename rm rmdir
  stat statfs symlink truncate unlink utimes write writeFile`.split(/\s+/);

/** Their forms with promises return objects with methods, or take long. Those are left alone, like callbacks and streams. */
const onlySynchronous = new Set(['copyFile', 'open', 'opendir']);

/**
 * Replaces the functions, and returns the one that sets the interceptor. Call it before the program is loaded: a bundled module keeps
 * the functions that it has imported by name.
 */
export function interceptFileCalls(): (interceptor: Interceptor) => void {
  let intercept: Interceptor | undefined;
  const wrap =
    (name: string, original: unknown) =>
    (...args: unknown[]): unknown => {
      const instead = intercept?.(name, args);
      return instead === undefined ? Reflect.apply(original as () => unknown, fs, args) : instead();
    };
  const native = wrap('nativeRealpath', fs.realpathSync.native);
  for (const name of names) {
    Reflect.set(fs, `${name}Sync`, wrap(name, Reflect.get(fs, `${name}Sync`)));
    if (!(name in fs.promises) || onlySynchronous.has(name)) continue;
    const call = wrap(name, Reflect.get(fs.promises, name));
    Reflect.set(fs.promises, name, async (...args: unknown[]) => call(...args));
  }
  Reflect.set(fs.realpathSync, 'native', native);
  syncBuiltinESMExports();
  return (interceptor) => void (intercept = interceptor);
}
