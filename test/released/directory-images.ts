// The contents of a directory, as a kill of its process leaves them.

import { createHook } from 'node:async_hooks';
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';

/** By relative path. A directory has null. */
export type Image = ReadonlyMap<string, Buffer | null>;

export function imageOf(directory: string): Image {
  const image = new Map<string, Buffer | null>();
  for (const entry of readdirSync(directory, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    if (entry.isDirectory()) image.set(relative(directory, path), null);
    if (entry.isFile()) image.set(relative(directory, path), readFileSync(path));
  }
  return image;
}

export function writeImage(image: Image, directory: string): void {
  mkdirSync(directory);
  for (const [path, bytes] of image) {
    if (bytes === null) mkdirSync(join(directory, path));
    else writeFileSync(join(directory, path), bytes);
  }
}

/** For each path, a digest of its bytes. */
export const digestsOf = (image: Image): Record<string, string> =>
  Object.fromEntries(
    [...image].map(([path, bytes]) => [
      path,
      bytes === null ? '' : createHash('sha256').update(bytes).digest('hex'),
    ]),
  );

/** The distinct images of `directory` after each operation on a file or on LevelDB, while `work` runs. */
export async function imagesDuring(
  directory: string,
  work: () => Promise<unknown>,
): Promise<readonly Image[]> {
  const images = new Map<string, Image>();
  const pending = new Set<number>();
  const hook = createHook({
    init: (id, type) => void (/^FSREQ|level/i.test(type) && pending.add(id)),
    before(id) {
      // While another operation runs, the files could change as they are read.
      if (!pending.delete(id) || pending.size > 0) return;
      const image = imageOf(directory);
      images.set(JSON.stringify(digestsOf(image)), image);
    },
    destroy: (id) => void pending.delete(id),
  }).enable();
  await work().finally(() => hook.disable());
  return [...images.values()];
}
