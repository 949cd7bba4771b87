// The record of the mutation gate, findings.tsv: for each known bug the first seed that finds it, and how sure that is.
// Owns: the form of the file. A run that hunts a part of the bugs replaces their rows and keeps the others'.

import { seedsOfRate } from './mutation-gate.ts';

export interface Finding {
  readonly name: string;
  /** The first seed that fails, from 1; absent when none does. */
  readonly seed: number | undefined;
  /** How many of the first `seedsOfRate` seeds fail, if that was counted. */
  readonly failed: number | undefined;
  readonly failure: string;
}

const head = ['seed', `of ${seedsOfRate}`, 'bug', 'found as'].join('\t');

const cell = (text: string): string => text.replaceAll(/\s+/g, ' ').slice(0, 120).trim();

const rowOf = ({ name, seed, failed, failure }: Finding): string =>
  [seed ?? 'missed', failed ?? '', cell(name), cell(failure)].join('\t');

/** The seed that found the bug when `record` was written. */
export function recordedSeed(record: string, name: string): number | undefined {
  const row = record.split('\n').find((line) => line.split('\t')[2] === cell(name));
  return Number.parseInt(row ?? '', 10) || undefined;
}

/** The file anew: `findings` in the place of what `before` says of the same bugs, in the order of `names`. */
export function recordOf(before: string, findings: readonly Finding[], names: readonly string[]): string {
  const rows = new Map<string, string>();
  for (const line of before.split('\n').slice(1)) {
    const name = line.split('\t')[2];
    if (name !== undefined) rows.set(name, line);
  }
  for (const finding of findings) rows.set(cell(finding.name), rowOf(finding));
  return [head, ...names.flatMap((name) => rows.get(cell(name)) ?? []), ''].join('\n');
}
