// The committed record of each suite's last pass and last failed attempts, .ci/passed.tsv. No result of the checks depends on it.
// If a suite's CPU seconds divided by its duration are far from its declared cores, correct the declaration.

import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Group, Suite } from './suite.ts';

export const recordFile = '.ci/passed.tsv';

const columns = ['suite', 'date', 'commit', 'seed', 'seconds', 'cpu', 'result'] as const;

/** `cpu` is in seconds, and `result` is `passed` or `failed`. */
export type Entry = Readonly<Record<(typeof columns)[number], string>>;

/** For each suite. They outlive its next pass, so that the record shows which suites are flaky. */
const failuresMax = 5;

/** Oldest first. Git merges the file by keeping the lines of both sides, so they are in no order, and may be there twice. */
export function readRecord(root: string): Entry[] {
  const path = join(root, recordFile);
  const lines = new Set(existsSync(path) ? readFileSync(path, 'utf8').split(/\r?\n/) : []);
  return [...lines]
    .map((line) => line.split('\t'))
    .map((cells) => Object.fromEntries(columns.map((column, at) => [column, cells[at] ?? ''])) as Entry)
    .filter(({ date }) => /^\d{4}-/.test(date))
    .toSorted((a, b) => a.date.localeCompare(b.date));
}

export const lastPass = (record: readonly Entry[], { name }: Suite): Entry | undefined =>
  record.findLast(({ suite, result }) => suite === name && result === 'passed');

const lastFailures = (record: readonly Entry[], { name }: Suite): Entry[] =>
  record.filter(({ suite, result }) => suite === name && result === 'failed').slice(-failuresMax);

/** Adds an attempt, and drops outdated lines and those of suites that are in no group. */
export function recordAttempt(root: string, groups: readonly Group[], entry: Entry): void {
  const record = [...readRecord(root), entry];
  const rows = groups
    .flatMap(({ suites }) => suites)
    .flatMap((suite) => [lastPass(record, suite) ?? [], lastFailures(record, suite)].flat())
    .map((one) => columns.map((column) => one[column]));
  writeFileSync(join(root, recordFile), [columns, ...rows].map((row) => `${row.join('\t')}\n`).join(''));
}

/** HEAD, or undefined if anything but the record is uncommitted: an entry must name the code that ran. */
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

function statusLine(record: readonly Entry[], suite: Suite): string {
  const [pass, failures] = [lastPass(record, suite), lastFailures(record, suite)];
  const failure = failures.at(-1);
  const parts = [
    pass === undefined ? 'never passed' : `${pass.date}  ${pass.commit}  ${pass.seconds.padStart(4)} s`,
    pass?.cpu ? `${pass.cpu.padStart(4)} s of CPU` : [],
    failure ? `failed: ${failures.length}, last at ${failure.date} with the seed ${failure.seed}` : [],
  ];
  return `  ${suite.name.padEnd(24)}${parts.flat().join('  ')}`;
}

/** Each group with its suites. A group is as old as its oldest suite, and the oldest group comes first. */
export function statusLines(groups: readonly Group[], record: readonly Entry[]): string[] {
  const oldest = ({ suites }: Group): string =>
    suites.map((suite) => lastPass(record, suite)?.date ?? '').toSorted()[0] ?? '';
  const groupLines = (group: Group): string[] => [
    `${group.name.padEnd(26)}${oldest(group) || 'incomplete'}`,
    ...group.suites.map((suite) => statusLine(record, suite)),
  ];
  return groups.toSorted((a, b) => oldest(a).localeCompare(oldest(b))).flatMap(groupLines);
}
