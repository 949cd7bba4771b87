// Which files of a folder git would keep: by the .gitignore of each folder, and by .orionignore, which has the last word.
//
// G1. The rules of a folder apply below it; of several that match, the last of the deepest folder counts. Files in an ignored folder
//     stay ignored.
// G2. Rules of folders above apply, too, up to the root of the repository; but not if they ignore the whole folder: somebody who
//     packs `dist` wants its files.
// G3. Nothing else of this machine counts, as git's own exclude files: the same files give the same archive everywhere.

import ignore, { type Ignore } from 'ignore';
import { existsSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import type { Selection } from './directory-entries.ts';

interface Rules {
  /** Relative to the root, each with the path of its own folder. */
  readonly patterns: readonly string[];
  readonly matcher: Ignore;
}

export interface IgnoreOptions {
  /** Of files with rules, the last one the strongest. */
  readonly fileNames: readonly string[];
  /** Throws for a file that cannot be read. */
  readonly textOf: (file: string) => string;
}

const none: Rules = { patterns: [], matcher: ignore() };

/** For `packDirectory`: what is packed of each folder within `folder`, which is absolute. */
export function ignoreRules(directory: string, options: IgnoreOptions): (inside: string) => Selection {
  const above = rulesAbove(directory, options);
  const { root } = above;
  const rules = new Map<string, Rules>();
  return (inside) => {
    const path = relative(root, join(directory, inside));
    const outer = inside === '' ? above.rules : rules.get(parentOf(inside));
    const own = rulesIn(root, path, outer ?? none, options);
    rules.set(inside, own);
    const before = path === '' ? '' : `${path}/`;
    return (name, isFolder) =>
      name !== '.git' && !own.matcher.ignores(`${before}${name}${isFolder ? '/' : ''}`);
  };
}

const parentOf = (path: string): string => path.slice(0, Math.max(0, path.lastIndexOf('/')));

/** The root of the repository around `folder`, and the rules on the way from there (G2). */
function rulesAbove(
  directory: string,
  options: IgnoreOptions,
): { readonly root: string; readonly rules: Rules } {
  const alone = { root: directory, rules: none };
  const way: string[] = [];
  let root = directory;
  while (!existsSync(join(root, '.git'))) {
    const parent = dirname(root);
    if (parent === root) return alone;
    root = parent;
    way.unshift(root);
  }
  let rules = none;
  for (const one of way) rules = rulesIn(root, relative(root, one), rules, options);
  return root !== directory && rules.matcher.ignores(`${relative(root, directory)}/`)
    ? alone
    : { root, rules };
}

/** Of the folder at `path`, with those of the folders above. */
function rulesIn(root: string, path: string, outer: Rules, { fileNames, textOf }: IgnoreOptions): Rules {
  const files = fileNames.map((name) => join(root, path, name)).filter((file) => existsSync(file));
  const own = files
    .flatMap((file) => textOf(file).split(/\r?\n/))
    .flatMap((line) => patternBelow(path, line));
  if (own.length === 0) return outer;
  const patterns = [...outer.patterns, ...own];
  return { patterns, matcher: ignore({ ignorecase: false }).add(patterns) };
}

/** A line of the file in the folder `path` as it would stand in the one of the root. */
function patternBelow(path: string, line: string): readonly string[] {
  if (/^(?:#|\s*$)/.test(line)) return [];
  if (path === '') return [line];
  const [, not = '', pattern = ''] = /^(!?)(.*)$/s.exec(line) ?? [];
  const isAnchored = /\/(?!\s*$)/.test(pattern);
  const directory = path.replaceAll(/[\\*?[\]]/g, String.raw`\$&`);
  return [`${not}/${directory}/${isAnchored ? '' : '**/'}${pattern.replace(/^\//, '')}`];
}
