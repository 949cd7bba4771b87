// Confines the readers of a project to the checkout of a commit, whose author must not get other files of this machine.
// The root is ambient, not a parameter: the few functions that read files check it, so no importer can forget to.

import { AsyncLocalStorage } from 'node:async_hooks';
import { realpathSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import { OrionError } from '../lib/errors.ts';

const roots = new AsyncLocalStorage<string>();

/** `root`: absolute, without links. */
export const inCheckout = <T>(root: string, read: () => T): T => roots.run(root, read);

/** Undefined while the user's own directory is read. */
export const checkoutRoot = (): string | undefined => roots.getStore();

/** Whether `path` leads out of the checkout, also through links, or into git's own files. */
export function leavesCheckout(path: string): boolean {
  const root = checkoutRoot();
  if (root === undefined) return false;
  return [resolve(path), realPathOf(path)].some((one) =>
    relative(root, one)
      .split('/')
      .some((part) => part === '..' || part === '.git'),
  );
}

/** Throws `USAGE`. */
export function assertInCheckout(path: string): void {
  if (!leavesCheckout(path)) return;
  throw new OrionError('USAGE', `${path} leads out of the repository: a commit can use only its own files`);
}

function realPathOf(path: string): string {
  try {
    return realpathSync.native(path);
  } catch {
    return resolve(path); // Reading it fails, too.
  }
}
