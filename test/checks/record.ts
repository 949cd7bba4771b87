// The committed record of each suite's last pass, .ci/passed.tsv. No result of the checks depends on it.

import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Stage, Suite } from './suite.ts';

export const recordFile = '.ci/passed.tsv';

const columns = ['suite', 'date', 'commit', 'seed', 'seconds'] as const;

export type Pass = Readonly<Record<(typeof columns)[number], string>>;

/** Git merges the file by keeping the lines of both sides, so a suite may have several. The newest one counts. */
export function readPasses(root: string): Map<string, Pass> {
  const path = join(root, recordFile);
  const passes = new Map<string, Pass>();
  for (const line of existsSync(path) ? readFileSync(path, 'utf8').split(/\r?\n/) : []) {
    const [suite = '', date = '', commit = '', seed = '', seconds = ''] = line.split('\t');
    const isNewest = date > (passes.get(suite)?.date ?? '');
    if (/^\d{4}-/.test(date) && isNewest) passes.set(suite, { suite, date, commit, seed, seconds });
  }
  return passes;
}

/** Replaces the suite's line, and drops the lines of suites that are in no group. */
export function recordPass(root: string, groups: readonly Stage[], pass: Pass): void {
  const passes = readPasses(root).set(pass.suite, pass);
  const rows = groups
    .flatMap(({ suites }) => suites.flatMap(({ name }) => passes.get(name) ?? []))
    .map((one) => columns.map((column) => one[column]));
  writeFileSync(join(root, recordFile), [columns, ...rows].map((row) => `${row.join('\t')}\n`).join(''));
}

/** HEAD, or undefined if anything but the record is uncommitted: a pass must name the code that passed. */
export function cleanCommit(root: string): string | undefined {
  const git = (...args: string[]): string =>
    execFileSync('git', args, { cwd: root, encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] }).trim();
  try {
    const changes = git('status', '--porcelain', '--', '.', `:!${recordFile}`);
    return changes === '' ? git('rev-parse', '--short=8', 'HEAD') : undefined;
  } catch {
    return undefined; // This is no git checkout.
  }
}

/** Each group with its suites. A group is as old as its oldest suite, and the oldest group comes first. */
export function statusLines(groups: readonly Stage[], passes: ReadonlyMap<string, Pass>): string[] {
  const oldest = ({ suites }: Stage): string =>
    suites.map(({ name }) => passes.get(name)?.date ?? '').toSorted()[0] ?? '';
  const passLine = ({ name }: Suite): string => {
    const pass = passes.get(name);
    const text = pass ? `${pass.date}  ${pass.commit}  ${pass.seconds.padStart(4)} s` : 'never passed';
    return `  ${name.padEnd(24)}${text}`;
  };
  const groupLines = (group: Stage): string[] => [
    `${group.name.padEnd(26)}${oldest(group) || 'incomplete'}`,
    ...group.suites.map(passLine),
  ];
  return groups.toSorted((a, b) => oldest(a).localeCompare(oldest(b))).flatMap(groupLines);
}
