// Chooses the suites of the landing tier from the paths that differ from a base commit.

import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { sharedPaths, type Suite } from './suites.ts';

/** Holds the last commit that passed the full tier. */
export const recordFile = '.ci/last-full';

export interface Changes {
  /** The base commit and where it comes from. */
  readonly base: string;
  readonly paths: readonly string[];
}

export interface Choice {
  readonly suite: Suite;
  readonly isChosen: boolean;
  readonly reason: string;
}

function git(root: string, ...args: string[]): string | undefined {
  const { status, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8', maxBuffer: Infinity });
  return status === 0 ? stdout.trim() : undefined;
}

function findBase(root: string, requested: string | undefined): [commit: string, source: string] | undefined {
  if (requested !== undefined && requested !== '') return [requested, 'ORION_CHECK_BASE'];
  // In a fresh clone origin/main is the commit under test. As a base it would hide every change.
  const fork = git(root, 'merge-base', 'HEAD', 'origin/main');
  if (fork !== undefined && fork !== git(root, 'rev-parse', 'HEAD'))
    return [fork, 'merge base with origin/main'];
  const record = join(root, recordFile);
  return existsSync(record) ? [readFileSync(record, 'utf8').trim(), recordFile] : undefined;
}

/** Includes uncommitted and untracked files, and both names of a moved file. Undefined if no base is available. */
export function findChanges(root: string, requestedBase: string | undefined): Changes | undefined {
  const base = findBase(root, requestedBase);
  if (base === undefined) return undefined;
  const [commit, source] = base;
  const tracked = git(root, 'diff', '--name-only', '--no-renames', '-z', `${commit}^{commit}`, '--');
  const untracked = git(root, 'ls-files', '--others', '--exclude-standard', '-z');
  if (tracked === undefined || untracked === undefined) return undefined;
  const paths = `${tracked}\0${untracked}`.split('\0').filter((path) => path !== '');
  return { base: `${commit} (${source})`, paths };
}

/** `pattern` is a file, or a directory with a trailing slash. */
export function covers(pattern: string, path: string): boolean {
  return pattern.endsWith('/') ? path.startsWith(pattern) : path === pattern;
}

export function chooseForLanding(suite: Suite, changed: readonly string[] | undefined): Choice {
  const { landing, files = [] } = suite;
  if (landing === 'always') return { suite, isChosen: true, reason: 'always' };
  if (landing === 'never') return { suite, isChosen: false, reason: 'full tier only' };
  if (changed === undefined) return { suite, isChosen: true, reason: 'no base to compare with' };
  const patterns = [...landing, ...files, ...sharedPaths];
  const path = changed.find((one) => patterns.some((pattern) => covers(pattern, one)));
  return { suite, isChosen: path !== undefined, reason: `${path ?? 'none of its paths'} changed` };
}

/** HEAD, unless the working tree differs from it. */
export function cleanCommit(root: string): string | undefined {
  return git(root, 'status', '--porcelain') === '' ? git(root, 'rev-parse', 'HEAD') : undefined;
}

export function recordFullPass(root: string, commit: string): void {
  writeFileSync(join(root, recordFile), `${commit}\n`);
}
