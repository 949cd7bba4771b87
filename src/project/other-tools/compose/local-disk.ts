// The files of this machine for the Compose importer, confined to the checkout if it reads a commit.

import { readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, relative, resolve } from 'node:path';
import { projectLimits } from '../../../importing/compose/load/budget.ts';
import type { Disk } from '../../../importing/compose/load/disk.ts';
import { messageOf } from '../../../lib/errors.ts';
import { tryDecodeText } from '../../../lib/text-encoding.ts';
import { showsSnapshots } from '../../../platform/fs/zfs-snapshots.ts';
import { assertInCheckout, checkoutRoot, leavesCheckout } from '../../checkout.ts';
import { dockerfileIn } from '../../detect/dockerfile.ts';
import { gitIgnoredNote } from '../../git-ignored.ts';
import { textOfFile, unreadable } from '../../input-text.ts';
import { listMounted } from '../../mounted-entries.ts';
import { textOf } from '../../project.ts';
import { isTooBroad } from '../../sent-files.ts';
import { pathFor } from '../directory-program.ts';

export const localDisk = (): Disk => ({
  kind: checkoutRoot() === undefined ? 'directory' : 'commit',
  home: homedir,
  absolute: resolve,
  isFile,
  isOutside: leavesCheckout,
  isPrivate: (file) => (statSync(file).mode & 0o004) === 0,
  textOf: boundedTextOf,
  smallTextAt,
  contentAt,
  filesBelow,
  realPathOf: (path) => realpathSync(path),
  whyNotSent,
  buildIn,
});

const isFile = (path: string): boolean => {
  try {
    return statSync(path).isFile();
  } catch {
    return false;
  }
};

function boundedTextOf(file: string): string {
  assertInCheckout(file);
  if (isFile(file) && statSync(file).size > projectLimits.charsMax)
    throw unreadable(file, `it has more than ${projectLimits.charsMax} bytes`);
  return textOfFile(file);
}

function contentAt(path: string): 'nothing' | 'empty' | 'files' {
  try {
    const stats = statSync(path, { throwIfNoEntry: false });
    if (stats === undefined) return 'nothing';
    return stats.isDirectory() &&
      readdirSync(path).every((name) => /^\.(?:git)?keep$/.test(name) || showsSnapshots(path, name))
      ? 'empty'
      : 'files';
  } catch {
    return 'files';
  }
}

function smallTextAt(path: string, bytesMax: number): string | undefined {
  assertInCheckout(path);
  try {
    const stats = statSync(path);
    if (!stats.isFile() || stats.size > bytesMax || (stats.mode & 0o111) !== 0) return undefined;
    const bytes = readFileSync(path);
    const text = tryDecodeText(bytes);
    // A program gets the text as UTF-8, which must give the same bytes.
    return text !== undefined && bytes.equals(Buffer.from(text)) ? text : undefined;
  } catch {
    return undefined;
  }
}

/** Files that only make git keep a directory. */
const placeholder = /^\.(?:keep|gitkeep|gitignore)$/;

function filesBelow(directory: string): readonly string[] {
  if (statSync(directory, { throwIfNoEntry: false }) === undefined) return [];
  return readdirSync(directory, { withFileTypes: true })
    .filter(({ name }) => name !== '.git' && !placeholder.test(name))
    .flatMap((entry) => {
      const path = join(directory, entry.name);
      return entry.isDirectory() ? filesBelow(path) : [path];
    })
    .toSorted();
}

function whyNotSent(path: string, exclude: readonly string[]): string | undefined {
  try {
    listMounted(resolve(path), exclude);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

function buildIn(directory: string, named: string | undefined): ReturnType<Disk['buildIn']> {
  assertInCheckout(directory);
  const path = resolve(directory, named ?? dockerfileIn(directory) ?? 'Dockerfile');
  const file = relative(directory, path);
  if (textOf(path) === '') return `there is no file ${path}`;
  if (file.startsWith('../')) return `${path} is outside its context`;
  if (isTooBroad(directory)) return `all of ${directory} would be uploaded`;
  return { source: pathFor(directory), file, note: gitIgnoredNote(resolve(directory), file) };
}
