// Turns the report and exit status of a suite into counts. A suite that ran nothing, crashed or timed out has failed.

import { relative } from 'node:path';
import { projectRoot } from '../e2e/program.ts';
import { skipReason } from './skips.ts';

export interface Counts {
  readonly passed: number;
  readonly failed: number;
  /** The names of the skipped tests. */
  readonly skipped: readonly string[];
}

export interface Result extends Counts {
  /** Failures that the suite did not count itself. Each is included in `failed`. */
  readonly problems: readonly string[];
}

interface VitestReport {
  readonly testResults: readonly {
    readonly name: string;
    readonly assertionResults: readonly { readonly fullName: string; readonly status: string }[];
  }[];
}

/** The exit status of timeout(1) when the time is up. */
const timedOut = 124;

export function countVitest(json: string): Counts | undefined {
  let report: VitestReport;
  try {
    report = JSON.parse(json) as VitestReport;
  } catch {
    return undefined;
  }
  const tests = report.testResults.flatMap(({ name, assertionResults }) =>
    assertionResults.map(({ fullName, status }) => ({
      name: `${relative(projectRoot, name)}: ${fullName.trim()}`,
      status,
    })),
  );
  return {
    passed: tests.filter(({ status }) => status === 'passed').length,
    failed: tests.filter(({ status }) => status === 'failed').length,
    skipped: tests.filter(({ status }) => status !== 'passed' && status !== 'failed').map(({ name }) => name),
  };
}

/** A test program prints `skipped: WHAT` for each check that it leaves out, and then `N passed, N failed`. */
export function countPrinted(output: string): Counts | undefined {
  const totals = [...output.matchAll(/^(\d+) passed, (\d+) failed$/gm)].at(-1);
  if (totals === undefined) return undefined;
  const skipped = [...output.matchAll(/^skipped: (.*)$/gm)].map(([, name = '']) => name);
  return { passed: Number(totals[1]), failed: Number(totals[2]), skipped };
}

/** The lines in which reaper-main.ts reports processes. */
export function leftBehind(output: string): readonly string[] {
  return output.match(/^left behind: .*$/gm) ?? [];
}

/** The last line of reaper-main.ts. It is missing if the reaper was killed. */
export function cpuSecondsIn(output: string): number {
  return Number([...output.matchAll(/^CPU seconds: ([\d.]+)$/gm)].at(-1)?.[1] ?? 0);
}

/** `exit` is the suite's exit status, or the signal that killed it. `traces` are what it left on the machine. */
export function resultOf(
  suite: string,
  counts: Counts | undefined,
  exit: number | string,
  traces: readonly string[] = [],
): Result {
  const { passed, failed, skipped } = counts ?? { passed: 0, failed: 0, skipped: [] };
  // A journey skips the steps after a failed one, which are no further failures.
  const problems = skipped
    .filter((name) => failed === 0 && skipReason(name, suite) === undefined)
    .map((name) => `unexpected skip: ${name}`);
  if (exit === timedOut) problems.push('timed out');
  else if (failed === 0 && exit !== 0) problems.push(`exited with ${exit}`);
  else if (failed === 0 && passed === 0) problems.push('ran no tests');
  problems.push(...traces);
  return { passed, failed: failed + problems.length, skipped, problems };
}
