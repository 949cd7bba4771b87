// Names the files that `docker build` would see, but that .gitignore keeps out of a source. A build without them often succeeds.

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { limits } from '../lib/limits.ts';
import { ignoreRules } from '../platform/tar/ignore-rules.ts';
import { contextOf } from '../platform/tar/packed-source.ts';
import { sourceSelection } from '../platform/tar/source-selection.ts';
import { checkoutRoot } from './checkout.ts';
import { textOf } from './project.ts';
import { ignoreFiles } from './sent-files.ts';

const namesMax = 10;

/** Undefined if there are none. `directory` is absolute, as are the `excluded` paths, which are never sent. */
export function gitIgnoredNote(
  directory: string,
  dockerfile: string,
  excluded?: ReadonlySet<string>,
): string | undefined {
  if (checkoutRoot() !== undefined) return undefined;
  let paths: readonly string[];
  try {
    paths = [...gitIgnored(directory, dockerfile)].filter(
      (path) => excluded?.has(join(directory, path)) !== true,
    );
  } catch {
    return undefined; // Packing reports a directory that cannot be read.
  }
  if (paths.length === 0) return undefined;
  const more = paths.length > namesMax ? ` and ${paths.length - namesMax} more` : '';
  return `.gitignore keeps ${paths.slice(0, namesMax).join(', ')}${more} out of the build: write !NAME in .orionignore for what it needs, and list the rest in .dockerignore`;
}

/** Those nearest to the root come first. A directory stands for its content. */
function* gitIgnored(directory: string, dockerfile: string): Generator<string> {
  const options = { fileNames: ignoreFiles.directory, textOf };
  const isInContext = contextOf(directory, dockerfile, options);
  const withGit = sourceSelection(directory, options);
  const withoutGit = ignoreRules(directory, { ...options, fileNames: ignoreFiles.git });
  const directories = [''];
  let entries = 0;
  for (const inside of directories) {
    const [isSent, isWanted] = [withGit(inside), withoutGit(inside)];
    for (const entry of readdirSync(join(directory, inside), { withFileTypes: true })) {
      if (++entries > limits.sourceFilesMax) return;
      const [path, isDirectory] = [join(inside, entry.name), entry.isDirectory()];
      if (!isInContext(path, isDirectory) || !isWanted(entry.name, isDirectory)) continue;
      if (!isSent(entry.name, isDirectory)) yield isDirectory ? `${path}/` : path;
      else if (isDirectory) directories.push(path);
    }
  }
}
