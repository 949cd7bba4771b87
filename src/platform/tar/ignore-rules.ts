// Selects files as git would: by each directory's .gitignore, and by .orionignore, which takes precedence.
//
// G1. A directory's rules apply below it, and the last match in the deepest directory wins. Files in an ignored directory stay
//     ignored.
// G2. Rules of parent directories apply up to the repository root, unless they ignore the whole directory: a user who packs
//     `dist` wants its files.
// G3. Machine-local rules, such as git's exclude files, do not apply: the same files give the same archive everywhere.

import ignore, { type Ignore } from 'ignore';
import { existsSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import type { Selection } from './directory-entries.ts';

interface Rules {
  /** Rewritten to be relative to the root. */
  readonly patterns: readonly string[];
  readonly matcher: Ignore;
}

export interface IgnoreOptions {
  /** Names of the rule files, in rising precedence. */
  readonly fileNames: readonly string[];
  /** Throws for a file that cannot be read. */
  readonly textOf: (file: string) => string;
}

const none: Rules = { patterns: [], matcher: ignore() };

/** The selection for each directory below `directory`, which is absolute. */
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
    return (name, isDirectory) =>
      name !== '.git' && !own.matcher.ignores(`${before}${name}${isDirectory ? '/' : ''}`);
  };
}

const parentOf = (path: string): string => path.slice(0, Math.max(0, path.lastIndexOf('/')));

/** The root of the enclosing repository, and the rules on the way down from it (G2). */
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

/** The rules of the directory at `path`, with those of its parents. */
function rulesIn(root: string, path: string, outer: Rules, { fileNames, textOf }: IgnoreOptions): Rules {
  const files = fileNames.map((name) => join(root, path, name)).filter((file) => existsSync(file));
  const own = files
    .flatMap((file) => textOf(file).split(/\r?\n/))
    .flatMap((line) => patternBelow(path, line));
  if (own.length === 0) return outer;
  const patterns = [...outer.patterns, ...own];
  return { patterns, matcher: ignore({ ignorecase: false }).add(patterns) };
}

/** Rewrites a rule of the directory `path` to be relative to the root. */
function patternBelow(path: string, line: string): readonly string[] {
  if (/^(?:#|\s*$)/.test(line)) return [];
  if (path === '') return [line];
  const [, not = '', pattern = ''] = /^(!?)(.*)$/s.exec(line) ?? [];
  const isAnchored = /\/(?!\s*$)/.test(pattern);
  const directory = path.replaceAll(/[\\*?[\]]/g, String.raw`\$&`);
  return [`${not}/${directory}/${isAnchored ? '' : '**/'}${pattern.replace(/^\//, '')}`];
}
